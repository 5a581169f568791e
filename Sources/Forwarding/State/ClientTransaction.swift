import Bytes

/// A client's WATCH and MULTI. Redis keeps them while the client's own link stands. When that link ends, they become a ``LostTransaction``.
struct ClientTransaction {
    private static let retainedBytesMax: Int = 4096

    /// Whether Redis has confirmed a WATCH on the client's present link.
    var isWatching: Bool = false
    /// Whether Redis has confirmed a MULTI there.
    var isOpen: Bool = false
    /// What the proxy must answer itself, because no server knows of it any longer.
    var lost: LostTransaction = .none
    /// What the queued commands will do to the server.
    var queuedEffect: OwnReplyEffect = .none
    /// Whether the queued commands will change the connection. The proxy does not read their results.
    var changesConnection: Bool = false
    /// The answered requests from MULTI on, so that a reload can queue them elsewhere.
    private(set) var queued: [UInt8] = [] { didSet { held = HeldShare(queued.count) } }
    private var held: HeldShare?
    /// Whether one of them was refused, or could not be kept.
    var lacksQueued: Bool = false

    /// Whether the transaction has lost its link, and can still be queued on the next one.
    var continuesElsewhere: Bool { !isOpen && !queued.isEmpty }

    /// Keeps the first `count` of the `sent` requests, which Redis has answered.
    mutating func keepFirst(_ count: Int, of sent: borrowing SentRequests) {
        if queued.count > sent.bytesMax || !sent.appendFirst(count, to: &queued) {
            lacksQueued = true
        }
    }

    /// Notes that Redis has run or discarded the transaction.
    mutating func ended() {
        leaveServer()
        forgetQueued()
    }

    mutating func linkEnded(continuesElsewhere: Bool) {
        if isOpen {
            lost = .open(isWatching ? .watchLost : .aborted)
            if !continuesElsewhere {
                forgetQueued()
            }
        } else if isWatching {
            loseWatch()
        }
        leaveServer()
    }

    /// Makes the next transaction fail, as if a watched key had changed.
    mutating func loseWatch() {
        if lost == .none {
            lost = .watchLost
        }
    }

    mutating func wasQueuedAgain() {
        guard continuesElsewhere else { return }
        isOpen = true
        lost = .none
    }

    /// Returns the requests for a router, which keeps the transaction from now on.
    mutating func handOver() -> [UInt8] {
        if continuesElsewhere {
            lost = .none
        }
        return exchange(&queued, with: [])
    }

    mutating func forgetQueued() {
        lacksQueued = false
        if !queued.isEmpty {
            queued.removeAll(keepingCapacity: queued.count <= Self.retainedBytesMax)
        }
    }

    private mutating func leaveServer() {
        isOpen = false
        isWatching = false
        changesConnection = false
        queuedEffect = .none
    }
}
