import Access
import Bytes
import Cluster
import RESP

/// Faults that are injected into the answers.
extension ClusterConnection {
    /// Lets a fault hit the request, if it is due. Returns whether the request must not run.
    func injects(_ faults: FaultPlan, _ request: Span<UInt8>, _ frame: RequestFrame, _ place: Int?) -> Bool {
        let name = place.flatMap { session.commands.table.name(at: $0) } ?? ""
        let fault = faults.fault(for: name, draw: session.dice.draw()) { scope in
            guard !scope.prefix.isEmpty || scope.pool != nil else { return isClientMeant(scope) }
            return session.commands.keys(of: request)?.contains { isMeant(request.extracting($0), scope) } == true && isClientMeant(scope)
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

    private func isMeant(_ key: Span<UInt8>, _ scope: FaultPlan.Scope) -> Bool {
        guard key.count >= scope.prefix.count else { return false }
        for index in scope.prefix.indices where key[index] != scope.prefix[index] { return false }
        return scope.pool == nil || server.map.pool(of: key) == scope.pool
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
