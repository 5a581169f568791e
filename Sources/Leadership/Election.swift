import RESP
import Sentinel

/// Takes one epoch from a majority of the sentinels.
///
/// The sentinel with the lowest id is asked alone, so that those who lose there do not split the other votes.
struct Election {
    enum Step: Equatable {
        case ask([SentinelID])
        case wait
        case won
        case lost
    }

    /// What one sentinel has done.
    enum Vote: Equatable {
        case given
        /// Somebody else has got its vote in that epoch.
        case taken(UInt64)
        /// It is silent, or has reached a later epoch for another master.
        case withheld
    }

    let panel: SentinelPanel
    let epoch: UInt64
    /// When its votes cease to count.
    let expiresAt: Int
    /// The newest vote that was known at the beginning.
    private let knownEpoch: UInt64
    private var unasked: [SentinelID]
    private var awaited: Set<SentinelID> = []
    private var voteCount = 0

    init(_ panel: SentinelPanel, _ ledger: VoteLedger, now: Int) {
        self.panel = panel
        epoch = ledger.nextEpoch
        knownEpoch = ledger.knownEpoch
        expiresAt = now + VoteLedger.leaseMilliseconds
        unasked = panel.voters.map(\.id)
    }

    mutating func begin() -> [SentinelID] { ask(count: 1) }

    /// Reads the replies to ``SentinelTestimony/voteRequest(in:)``.
    func vote(in replies: [ReplyValue]?) -> Vote {
        guard let epochs = replies?.compactMap(SentinelProtocol.voteEpoch), epochs.count == 2 else { return .withheld }
        if epochs[0] > knownEpoch { return .taken(epochs[0]) }
        return epochs[1] == epoch ? .given : .withheld
    }

    mutating func count(_ vote: Vote, of sentinel: SentinelID) -> Step {
        guard awaited.remove(sentinel) != nil else { return .wait }
        if vote == .given { voteCount += 1 }
        if voteCount >= panel.votesNeeded { return .won }
        if !unasked.isEmpty { return vote == .given ? .ask(ask(count: unasked.count)) : .lost }
        return voteCount + awaited.count >= panel.votesNeeded ? .wait : .lost
    }

    private mutating func ask(count: Int) -> [SentinelID] {
        let next = Array(unasked.prefix(count))
        unasked.removeFirst(next.count)
        awaited.formUnion(next)
        return next
    }
}
