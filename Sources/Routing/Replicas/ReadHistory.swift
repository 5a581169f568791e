/// What one client has read and written. It outlives the client's links, because a transaction or a login can need another one.
public final class ReadHistory {
    /// When a master last answered a write of the client, in monotonic milliseconds; 0 for never. One time for all masters, because slots
    /// move between them.
    public private(set) var wroteAt = 0
    /// When a read of the client last went to a master because of another client's write, in monotonic milliseconds; nil for never.
    public var divertedAt: Int?
    /// Whether its next read waits for the replies to those at another server.
    public var isChangingServer = false
    /// By master. There are few.
    private var masters: [(node: ClusterMap.Node, history: ReadServers.History)] = []

    public init() {}

    /// Notes that a write was answered at `time`.
    public func wrote(at time: Int) { wroteAt = max(wroteAt, time) }

    /// Notes that the client has seen what `master` had at `time`.
    public func saw(_ master: ClusterMap.Node, at time: Int) { self[master].leftAt = max(self[master].leftAt, time) }

    /// What the client has seen of a master's data.
    public subscript(master: ClusterMap.Node) -> ReadServers.History {
        get {
            var history = masters.first { $0.node == master }?.history ?? ReadServers.History()
            history.wroteAt = wroteAt
            return history
        }
        set {
            if let index = masters.firstIndex(where: { $0.node == master }) {
                masters[index].history = newValue
            } else {
                masters.append((master, newValue))
            }
        }
    }
}
