/// What the watch of a master tells the loops about its replicas.
public struct Protection: Sendable, Equatable {
    /// The route that it is about.
    public var generation: UInt64 = 0
    public var hasReplicaInStep = false
    /// Whether a new master still refuses writes because of `min-replicas-to-write`.
    public var lacksGoodReplicas = false
    /// Whether the master may be replaced at this moment by sentinels that are out of reach, so that it must get no writes.
    public var isCutOff = false
    /// See ``Marker/init(name:tag:database:)``; nil if the master has no slot.
    public var markerTag: String? = ""
    /// How long writes wait, in milliseconds; nil for as long as the pool's commands do.
    public var holdMilliseconds: Int?
    /// Whether the watch has a connection for confirmation rounds, besides the observer's.
    public var isWatched = false
    /// Whether it wants to know the offsets of writes that are acknowledged without a round.
    public var wantsOffsets = false

    public init() {}
}

/// What a loop asks of the watch of a master.
public enum ConfirmationRequest: Sendable, Equatable {
    /// Do the replicas have all that the master of `generation` has answered until now?
    case round(ticket: Int, generation: UInt64)
    /// When does the marker of a lost link expire, at the master that has taken over?
    case settle(ticket: Int, Marker, linkID: Int?, generation: UInt64)
    /// Clients were told of writes up to this offset of the master of `generation`.
    case acknowledged(offset: UInt64, generation: UInt64)
    /// The master has refused to make a marker, with this error.
    case markerRefused(String)
}

public enum ConfirmationAnswer: Sendable, Equatable {
    case protection(Protection)
    case confirmed(ticket: Int, generation: UInt64)
    /// - Parameter time: nil if nobody can tell.
    case settled(ticket: Int, time: Int?)
}
