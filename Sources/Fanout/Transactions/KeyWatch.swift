import Routing

/// The watched keys of one transaction, all in one slot, and the link that watches them.
final class KeyWatch {
    let slot: Int
    /// Nil while no server watches them.
    private(set) var link: (node: ClusterMap.Node, number: Int)?
    private var sentCount = 0
    /// Whether the keys may have changed while nobody watched.
    var isLost = false
    /// The place of the EXEC that relies on it; -1 once the client has given it up.
    var endPlace = Int.max
    /// Whether the commands were accepted whose trials have ended the watching; nil if there were none.
    private(set) var trials: Precondition?
    private var trialsLeft = 0

    init(slot: Int) { self.slot = slot }

    var isGivenUp: Bool { endPlace < 0 }

    func trialBegan() {
        trialsLeft += 1
        if trials?.state != .failed { trials = Precondition() }
    }

    func trialEnded(_ answer: GatheredAnswer) {
        trialsLeft -= 1
        if !answer.isSuccess { trials?.state = .failed }
        if trialsLeft == 0, trials?.state == .open { trials?.state = .met(at: answer.node) }
    }

    func sent(to node: ClusterMap.Node, linkNumber: Int) {
        link = (node, linkNumber)
        sentCount += 1
    }

    /// Notes that a node does not watch the keys of a WATCH, which goes elsewhere. Keys of earlier ones stay behind.
    func refused() {
        sentCount -= 1
        if sentCount == 0 { link = nil }
    }
}
