import Forwarding
import RESP

/// Asks the master of one pool about commands by `COMMAND INFO`, over the shared link. One question is under way at a time, for all names
/// that have come up since the last one.
final class CommandInquiry: InternalClient, MasterWaiter {
    /// The least time between two questions.
    private static let paceMilliseconds = 10
    /// How long a master that does not tell is left alone.
    private static let refusalMilliseconds = 10_000
    private static let namesMax = 256
    private static let replyBytesMax = 4 << 20

    let pool: UpstreamPool
    private let catalog: CommandCatalog
    private let owner: RequestLedger.Owner
    private var wanted: Set<String> = []
    /// The names in the question that is under way.
    private var asked: [String] = []
    private var askedAt = 0
    private var reply: [UInt8] = []
    private var isDue = false
    /// What the master has said of names that are not in the catalog, and when it was asked.
    private var verdicts: [String: (verdict: LearnedCommands.Verdict, at: Int)] = [:]
    /// The names that this master has described, and the generation of its route then.
    private var described: Set<String> = []
    private var generation: UInt64?
    private var refusedUntil = 0
    /// The user that asks: the proxy's own, or a client's if the master serves nobody else.
    var identity = 0

    init(_ pool: UpstreamPool, _ catalog: CommandCatalog) {
        (self.pool, self.catalog) = (pool, catalog)
        owner = pool.context.clients.reserve(countsAsClient: false)
        pool.context.clients.fill(owner, self)
    }

    /// Returns what the master has said of `name` at about the time `since` or later. If nothing, it is asked.
    func verdict(on name: String, since: Int) -> LearnedCommands.Verdict {
        guard pool.loop.nowMilliseconds >= refusedUntil else { return .untold }
        if let known = verdicts[name], known.at + Self.paceMilliseconds >= since { return known.verdict }
        if wanted.count < Self.namesMax, !asked.contains(name) { wanted.insert(name) }
        guard !exchange(&isDue, with: true) else { return .awaited }
        // The caller may be in the midst of using the link.
        pool.loop.atTurnEnd { [self] in
            isDue = false
            ask()
        }
        return .awaited
    }

    func askAgain() {
        (verdicts, refusedUntil) = ([:], 0)
        wanted.formUnion(described)
    }

    private func ask() {
        let now = pool.loop.nowMilliseconds
        guard asked.isEmpty, !wanted.isEmpty, now >= askedAt + Self.paceMilliseconds else { return }
        // The names wait for a client whose user can ask.
        guard identity == 0 ? !pool.access.lacksLogin : pool.users.isKnown(identity) else { return }
        switch pool.sharedLinks.link(carrying: SessionState(identity: identity), slot: Int(owner.slot)) {
        case .ready(let link):
            (asked, wanted, askedAt, generation) = (Array(wanted), [], now, pool.route?.generation)
            let request = OwnCommand.encode("COMMAND", (["INFO"] + asked).map { Array($0.utf8) })
            request.withUnsafeBytes { link.submit($0, count: 1, for: owner) }
        case .refused, .accessChanged: (wanted, refusedUntil) = ([], now + Self.refusalMilliseconds)
        case .waiting: pool.waiters.add(self)
        case .exhausted: break
        }
    }

    func masterMayBeReachable() {
        pool.waiters.remove(self)
        ask()
    }

    func giveUpWaiting(now: Int) {}

    private func answered(_ value: ReplyValue?, about names: [String]) {
        guard let entries = value?.elements, entries.count == names.count else {
            // What keeps the master from answering now also keeps it from running the command.
            if case .error(let text)? = value, ["BUSY", "LOADING", "NOMASTER", "UNKNOWN"].contains(where: text.hasPrefix) { return }
            refusedUntil = pool.loop.nowMilliseconds + Self.refusalMilliseconds
            return
        }
        if verdicts.count >= Self.namesMax { verdicts = [:] }
        for (name, entry) in zip(names, entries) {
            if entry == .null {
                if described.remove(name) != nil { catalog.learn(name, nil) }
                verdicts[name] = (.absent, askedAt)
            } else if catalog.learn(name, CommandDescription(entry)) {
                described.insert(name)
            } else {
                verdicts[name] = (.untold, askedAt)
            }
        }
    }

    // MARK: FrontConnection

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        if reply.count < Self.replyBytesMax { reply.append(contentsOf: bytes) }
        guard count > 0 else { return }
        let whole = exchange(&reply, with: [])
        answered(ReplyValue(whole.span, depthMax: 16), about: exchange(&asked, with: []))
        pool.waiters.wakeLater()
    }

    /// Whoever still waits asks again.
    private func giveUp() {
        wanted.formUnion(exchange(&asked, with: []).filter(described.contains))
        reply = []
    }

    func sweep(now: Int) {
        if let current = pool.route?.generation, current != generation {
            generation = current
            askAgain()
        }
        ask()
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) { giveUp() }
    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) { giveUp() }
    var replyTaking: ReplyTaking { .together }
    var heldBytes: Int { reply.count }
}
