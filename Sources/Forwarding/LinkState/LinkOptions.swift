import RESP

/// What a client has turned on for its connection, besides subscriptions.
public struct LinkOptions: Equatable {
    public var isNotEvicted = false
    public var isNotTouching = false
    public var tracking: TrackingRequests?
    /// MONITOR, which only the end of a connection turns off.
    public var isMonitoring = false

    public init() {}

    public var isEmpty: Bool { !isNotEvicted && !isNotTouching && tracking == nil && !isMonitoring }

    /// Returns the requests that give these options to a link that has `present`. The server answers each with OK.
    public func requests(from present: LinkOptions) -> [[UInt8]] {
        var requests: [[UInt8]] = []
        if isNotEvicted != present.isNotEvicted { requests.append(CommandWriter.encode("CLIENT", "NO-EVICT", isNotEvicted ? "ON" : "OFF")) }
        if isNotTouching != present.isNotTouching { requests.append(CommandWriter.encode("CLIENT", "NO-TOUCH", isNotTouching ? "ON" : "OFF")) }
        if tracking != present.tracking {
            // A server refuses a prefix that it tracks already.
            if present.tracking != nil { requests.append(CommandWriter.encode("CLIENT", "TRACKING", "OFF")) }
            requests += tracking?.all.map { CommandWriter.encode($0) } ?? []
        }
        if isMonitoring, !present.isMonitoring { requests.append(CommandWriter.encode("MONITOR")) }
        return requests
    }
}
