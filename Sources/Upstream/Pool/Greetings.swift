import Forwarding
import RESP

/// The replies of a pool's master to HELLO 2 and HELLO 3, which clients get without asking it.
public final class Greetings {
    private unowned let pool: UpstreamPool
    private var facts: [Int: ServerFacts] = [:]
    private var knownTraits: ServerTraits?
    /// When a client last changed the server's configuration, in monotonic milliseconds.
    private var reconfiguredAt = Int.min
    /// Whether the server knows a command, as far as its answers have shown. A version proves nothing.
    var knownCommands: [String: Bool] = [:]
    /// Whether the server has described MULTI as forbidden in a transaction.
    private var forbidsNesting: Bool = false

    /// Whether a node of a cluster has said here that it is one. Not every server that plays a cluster does.
    private(set) var wasClusterNode = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    private var traits: ServerTraits {
        let traits: ServerTraits = knownTraits ?? ServerTraits(facts.values.filter { $0.told != nil }.max { $0.at < $1.at }?.told)
        knownTraits = traits
        return traits
    }

    /// The numbers of the server's version; nil until it has told them.
    var version: [Int]? { traits.version }

    /// Since when clients wait for fresh facts, in monotonic milliseconds; nil if none does.
    var askedAt: Int? { facts.values.lazy.filter(\.isAsking).map(\.at).min() }

    func forget() {
        facts = [:]
        knownTraits = nil
        knownCommands = [:]
        forbidsNesting = false
    }

    func serverReconfigured() {
        reconfiguredAt = pool.loop.nowMilliseconds
        for version in facts.keys { facts[version]?.mayHaveChanged = true }
    }

    /// Notes what the server said of itself to a link that was opened at `askedAt`, in monotonic milliseconds.
    func learned(_ facts: ReplyValue, protocolVersion: Int, askedAt: Int) {
        if self.facts.isEmpty, pool.context.index == 0 { warnOfCluster(facts) }
        if pool.settings.isClusterNode, facts.fields?["mode"] == "cluster" { wasClusterNode = true }
        if self.facts.isEmpty, facts.fields?["version"] == Self.versionOfDisguisedValkey { pool.loop.atTurnEnd { [self] in askAboutNesting() } }
        knownTraits = nil
        self.facts[protocolVersion] = ServerFacts(told: facts, at: pool.loop.nowMilliseconds, mayHaveChanged: reconfiguredAt >= askedAt)
    }

    /// With `extended-redis-compatibility`, Valkey calls itself Redis of this version.
    private static let versionOfDisguisedValkey: String = "7.2.4"

    private func askAboutNesting() {
        guard pool.hasRoute, let identity = pool.access.askingIdentity(for: nil) else { return }
        let question = ServerQuestion(CommandWriter.encode("COMMAND", "INFO", "multi")) { [unowned self] answered in
            guard let answered else { return }
            pool.idle.takeBack(answered.link)
            forbidsNesting = answered.answer.elements?.first?.elements?.dropFirst(2).first?.elements?.contains { $0.text == "no_multi" } == true
        }
        question.isConfirmed = false
        question.ask(at: pool, as: SessionState(identity: identity))
    }

    /// Warns if the server is one node of a cluster, but was not named as such.
    private func warnOfCluster(_ facts: ReplyValue) {
        guard !pool.settings.isClusterNode, facts.fields?["mode"] == "cluster" else { return }
        pool.context.log.warning(
            "this server is a node of a Redis Cluster, and clients get MOVED for keys of other nodes: name it in the setting cluster",
            metadata: ["redis": "\(pool.route.map { "\($0.address)" } ?? "unknown")"])
    }

    /// Returns whether the server's facts are up to date. If they are more than a second old, asks the server again; waiting
    /// clients are notified afterwards.
    ///
    /// - Parameter state: of the client that needs them. The server is asked on a link that suits this client, to be used again.
    public func areFresh(for state: SessionState) -> Bool {
        let protocolVersion = state.protocolVersion
        // A server that did not know HELLO has no facts at all, and is not asked.
        let unasked = facts.isEmpty ? nil : ServerFacts(told: nil, at: 0, mayHaveChanged: true)
        guard var known = facts[protocolVersion] ?? unasked else { return true }
        if known.isAsking { return false }
        if known.isFresh(now: pool.loop.nowMilliseconds) { return true }
        let question = ServerQuestion(CommandWriter.encode("HELLO", "\(protocolVersion)")) { [unowned self] answered in
            facts[protocolVersion]?.isAsking = false
            if answered == nil { facts[protocolVersion]?.mayHaveChanged = true }
            if let answered {
                if answered.answer.elements != nil { facts[protocolVersion]?.told = answered.answer }
                knownTraits = nil
                facts[protocolVersion]?.at = pool.loop.nowMilliseconds
                pool.idle.takeBack(answered.link)
            }
            pool.waiters.wakeLater()
        }
        guard let link = pool.links.link(carrying: SessionState(database: state.database, protocolVersion: protocolVersion), for: question) else {
            return true
        }
        (known.isAsking, known.mayHaveChanged) = (true, false)
        known.at = pool.loop.nowMilliseconds
        facts[protocolVersion] = known
        if link.isReady { question.linkBecameReady(link) }
        return false
    }

    /// Returns the server's reply to HELLO; nil if it does not know HELLO.
    public func told(protocolVersion: Int) -> ReplyValue? { facts[protocolVersion]?.told }

    var isStandaloneMaster: Bool { traits.isStandaloneMaster }

    var abortsNestedTransactions: Bool { forbidsNesting || traits.isValkey && version?.first ?? 0 >= 8 }

    /// Whether the server is known to report changes of keys that the listening user may not read. Redis does not from 8.10 on.
    var reportsUnreadableKeys: Bool { version?.lexicographicallyPrecedes(traits.isValkey ? [9, 3] : [8, 10]) == true }

    var showsLibraries: Bool { traits.showsLibraries }
}
