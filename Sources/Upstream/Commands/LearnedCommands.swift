import RESP
import Routing

/// What one loop learns about commands that the built-in table lacks. A master is asked when a client first uses one.
package final class LearnedCommands {
    /// What the masters have said of a command that the catalog does not have.
    enum Verdict {
        /// No master has it.
        case absent
        /// A master may have it, but does not tell.
        case untold
        case awaited
    }

    /// If nobody waits for the answer, a name that a master does not have is asked about this seldom.
    private static let absenceMilliseconds = 10_000
    /// How long a command waits for the other masters once one has answered.
    private static let patienceMilliseconds = 1000

    let catalog = CommandCatalog()
    /// By the index of their pools.
    private var inquiries: [Int: CommandInquiry] = [:]
    private var routes: [ObjectIdentifier: (version: Int, routes: CommandRoutes)] = [:]

    private func inquiry(at pool: UpstreamPool) -> CommandInquiry {
        if let known = inquiries[pool.index] { return known }
        let inquiry = CommandInquiry(pool, catalog)
        inquiries[pool.index] = inquiry
        return inquiry
    }

    /// Notes that a client of `pool` has used a command, which does not wait for what the master says of it.
    package func met(_ name: Span<UInt8>, second: Span<UInt8>, at pool: UpstreamPool) {
        if let question = catalog.question(about: name, at: catalog.table.place(of: name, second: second)) { met(question, at: pool) }
    }

    func met(_ name: String, at pool: UpstreamPool) {
        // Before several masters, the command waits for the answer further on.
        guard pool.serverGroup == nil else { return }
        _ = inquiry(at: pool).verdict(on: name, since: pool.loop.nowMilliseconds - Self.absenceMilliseconds)
    }

    /// Lets the master be asked as the user of a client that has an unknown command, if the proxy has no login of its own.
    package func mayAsk(as identity: Int, at pool: UpstreamPool) {
        inquiry(at: pool).identity = pool.access.askingIdentity(for: identity) ?? 0
    }

    /// Asks the masters of `pools` about a command that must wait for the answer.
    ///
    /// - Parameters:
    ///   - since: when the command came, in monotonic milliseconds.
    ///   - clientPool: decides how long it waits.
    ///   - identity: of the client.
    func verdict(on name: String, at pools: [UpstreamPool], since: Int, for clientPool: UpstreamPool, identity: Int) -> Verdict {
        for pool in pools { inquiry(at: pool).identity = pool.access.isKnownToWantPassword() ? identity : 0 }
        let verdicts = pools.map { $0.isGivenUp ? .untold : inquiry(at: $0).verdict(on: name, since: since) }
        guard verdicts.contains(.awaited), let waited = pools.first.map({ $0.loop.nowMilliseconds - since }) else {
            return verdicts.contains(.untold) ? .untold : .absent
        }
        let isPatient = verdicts.allSatisfy { $0 == .awaited } ? !clientPool.isOverdue(since: since) : waited < Self.patienceMilliseconds
        return isPatient ? .awaited : .untold
    }

    /// Notes that modules may have been loaded or unloaded.
    func askAgain() { for inquiry in inquiries.values { inquiry.askAgain() } }

    func routes(extending builtIn: CommandRoutes) -> CommandRoutes {
        if let known = routes[ObjectIdentifier(builtIn)], known.version == catalog.version { return known.routes }
        let fresh = builtIn.extended(to: catalog.table)
        routes[ObjectIdentifier(builtIn)] = (catalog.version, fresh)
        return fresh
    }
}
