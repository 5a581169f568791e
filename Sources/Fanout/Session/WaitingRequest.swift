import Routing

/// A request that could not be sent yet, or must be sent again. It has the client's names for keys.
struct WaitingRequest {
    enum Target {
        /// The owner of its slot.
        case owner
        case node(ClusterMap.Node)
        /// A node that runs it although the slot is not its own yet.
        case ask(ClusterMap.Node)
        case oneMaster
        case channelMaster
        case every(CommandRoute, pools: [Int])
        /// The masters to which the client has written, with a WAIT.
        case written
    }

    let record: PendingRequest
    let part: Int
    /// -1 for none.
    var slot: Int
    var request: [UInt8]
    var target: Target
    /// Since when it waits, in monotonic milliseconds.
    var since = 0
    /// When to try it again at the earliest.
    var notBefore = 0
    /// Whether it has lost a link before.
    var isRerun = false
    /// Decides whether it is sent; nil if nothing does.
    var precondition: Precondition?
    /// Whether it is about all keys, so that everything before it must have run, and nothing after it.
    var runsAlone = false
    /// Whether it is a read that a replica may answer.
    var mayAskReplica = false
    /// Whether it has no slot and waits for reads at replicas. It may write any key.
    var followsReads = false
    /// Whether a node has answered it with CLUSTERDOWN.
    var foundClusterDown = false

    /// - Parameter request: empty for a transaction, which its record has.
    init(_ record: PendingRequest, _ request: [UInt8], _ target: Target = .owner, slot: Int = -1, part: Int = -1) {
        self.record = record
        self.request = request
        self.target = target
        self.slot = slot
        self.part = part
        isRerun = record.options.isRerun
        mayAskReplica = record.options.mayAskReplica
        record.gather()
    }

    /// Takes back what a server has not run.
    init(_ record: PendingRequest, returned request: [UInt8], _ awaited: ReplyLane.Awaited) {
        self.init(record, record.takeBack(request, part: Int(awaited.part)), slot: Int(awaited.slot), part: Int(awaited.part))
        isRerun = false
        mayAskReplica = awaited.isRead
    }

    /// The approximate memory of one waiting request beside its bytes: this value, its record and its answer.
    static let recordBytes: Int = 1024

    var place: Int { record.place }

    /// Whether it is a whole request, or a whole part of one, that has had no effect at any server.
    var isUntouched: Bool {
        let continuesEarlierWork: Bool = isRerun || precondition != nil || record.sweep != nil || record.refusedScript != nil
        return !continuesEarlierWork && part < record.gather().partCount
    }

    /// Whether it concerns all keys, so that nothing may overtake it.
    var isForAll: Bool {
        switch target {
        case .every, .written: true
        default: followsReads || record.sweep != nil
        }
    }

    /// How long to wait where nothing tells when the slot is ready, in milliseconds.
    static let pauseMilliseconds = 10

    /// A long pipeline pauses for longer while its cluster is down, or its retries would keep a core busy.
    private static let retriesPerMillisecond: Int = 10
    private static let longPauseMillisecondsMax: Int = 200

    /// How many redirections are followed without a pause. Two nodes can name each other.
    private static let quickRedirectionsMax = 5

    /// Decides where to try next.
    mutating func redirect(_ redirection: Redirection?, _ map: ShardMap, by node: ClusterMap.Node, now: Int, queueLength: Int) {
        record.refusalCounts[part, default: 0] += 1
        foundClusterDown = redirection == .unavailable
        if record.refusalCounts[part, default: 0] > Self.quickRedirectionsMax { notBefore = now + Self.pauseMilliseconds }
        // The node knows keys that we did not.
        if slot < 0, part < 0, let named = redirection?.slot { slot = ShardMap.slot(named, inPool: map.pool(ofSlot: slot)) }
        if let (other, isAsking) = redirection?.next(after: node, in: map.cluster(ofSlot: slot)) {
            target = isAsking ? .ask(other) : .node(other)
        } else {
            notBefore = now + Self.pauseMilliseconds
        }
        if foundClusterDown {
            notBefore += min(queueLength / Self.retriesPerMillisecond, Self.longPauseMillisecondsMax)
        }
        if slot < 0 { target = .oneMaster }
    }
}

/// What the answers to earlier requests say of later ones: whether to send them.
final class Precondition {
    enum State: Equatable {
        case open, failed
        /// With the node that has answered.
        case met(at: ClusterMap.Node)
    }

    var state = State.open
}
