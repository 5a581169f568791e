/// The epochs that the sentinels have reached for one master, and whether somebody else has just taken one.
struct VoteLedger {
    /// How long votes count: for their winner, and for all others. With less, a leader under load abandons a replica that it has promoted.
    static let leaseMilliseconds = 1000

    /// No group holds so many elections. A vote in a later epoch, which one sentinel can claim, would use up the epochs of all others.
    static let epochMax: UInt64 = 1 << 48

    /// How much longer a rival's votes count here, so that two instances that wait do not begin together.
    private let delayMilliseconds: Int
    /// The newest vote on this master that is known, whoever has asked for it.
    private(set) var knownEpoch: UInt64 = 0
    /// The sentinels' current epoch, which their other masters raise too.
    private var currentEpoch: UInt64 = 0
    private var rivalUntil = Int.min

    init(delayMilliseconds: Int) { self.delayMilliseconds = delayMilliseconds }

    var nextEpoch: UInt64 { min(max(knownEpoch, currentEpoch), Self.epochMax) + 1 }
    /// The longest time for which one rival keeps this instance waiting.
    var patienceMilliseconds: Int { Self.leaseMilliseconds + delayMilliseconds }

    func hasRival(now: Int) -> Bool { now < rivalUntil }

    mutating func heard(currentEpoch epoch: UInt64) { if epoch <= Self.epochMax { currentEpoch = max(currentEpoch, epoch) } }

    mutating func testified(_ panel: SentinelPanel, now: Int) {
        // Those votes have led to the present master.
        if panel.configEpoch >= knownEpoch { rivalUntil = .min }
        knownEpoch = max(knownEpoch, panel.configEpoch)
        if panel.voteEpoch > knownEpoch { voteLost(in: panel.voteEpoch, now: now) }
    }

    mutating func voteReceived(in epoch: UInt64) { knownEpoch = max(knownEpoch, epoch) }

    /// Records that a rival has a vote in `epoch`, in which this instance may have got others.
    mutating func voteLost(in epoch: UInt64, now: Int) {
        knownEpoch = max(knownEpoch, epoch)
        rivalUntil = now + patienceMilliseconds
    }
}
