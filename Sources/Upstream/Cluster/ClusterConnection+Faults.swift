import Access
import Bytes
import RESP
import Routing

/// Faults that are injected into the answers.
extension ClusterConnection {
    /// Lets a fault hit the request, if it is due. Returns whether the request must not run.
    func injects(_ faults: FaultPlan, _ request: Span<UInt8>, _ frame: RequestFrame, _ place: Int?) -> Bool {
        let name = place.flatMap { session.commands.table.name(at: $0) } ?? ""
        let fault = faults.fault(for: name, draw: session.dice.draw()) { scope in
            guard scope.isAboutKeys else { return isClientMeant(scope) }
            return session.commands.keys(of: request)?.contains { scope.includes(request.extracting($0), server.map) } == true && isClientMeant(scope)
        }
        guard let fault else { return false }
        pool.counters.hitsByFault[fault.index, default: 0] += 1
        switch fault.kind {
        case .delay:
            session.delayMilliseconds = fault.delayMilliseconds
            return false
        case .error: session.refuse(FaultPlan.reply, afterMilliseconds: fault.delayMilliseconds)
        case .reset: quit(isReset: true)
        case .blackhole: _ = session.expect()
        }
        return true
    }

    private func isClientMeant(_ scope: FaultPlan.Scope) -> Bool {
        guard scope.user != nil || !scope.addresses.isEmpty else { return true }
        guard let facts = link?.client.flatMap({ context.clients[$0] })?.facts(now: context.loop.nowMilliseconds) else { return false }
        if let user = scope.user, facts.user != user { return false }
        guard !scope.addresses.isEmpty else { return true }
        guard let address = Endpoint(facts.address, defaultPort: nil)?.address else { return false }
        return scope.addresses.contains { $0.contains(address) }
    }
}
