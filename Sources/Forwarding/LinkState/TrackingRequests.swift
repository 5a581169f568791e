/// The requests CLIENT TRACKING ON that are in effect on a connection. The last one sets the options, and the prefixes of all add up.
///
/// The earlier requests stand in a list that only grows and that all copies share. So one more request copies none of them.
public struct TrackingRequests: Equatable {
    private final class Broadcasts {
        var requests: [[[UInt8]]] = []
        var places: [[[UInt8]]: Int] = [:]
    }

    private let broadcasts: Broadcasts?
    /// How many of them came before ``last``.
    private let earlierCount: Int
    public var last: [[UInt8]]

    /// - Parameter former: the tracking that was on before.
    public init(_ arguments: [[UInt8]], after former: TrackingRequests? = nil) {
        last = arguments
        guard let former, TrackingRequest.has("BCAST", in: former.last) else {
            (broadcasts, earlierCount) = (nil, 0)
            return
        }
        let shared: Broadcasts = former.broadcasts ?? Broadcasts()
        let request: [[UInt8]] = TrackingRequest.withoutRedirection(former.last)
        if shared.places[request] == nil {
            shared.places[request] = shared.requests.count
            shared.requests.append(request)
        }
        broadcasts = shared
        earlierCount = max(former.earlierCount, shared.places[request, default: 0] + 1)
    }

    /// In the order in which another link must get them.
    public var all: [[[UInt8]]] {
        let own: [[UInt8]] = TrackingRequest.withoutRedirection(last)
        return (broadcasts?.requests.prefix(earlierCount).filter { $0 != own } ?? []) + [last]
    }

    public static func == (left: TrackingRequests, right: TrackingRequests) -> Bool {
        left.broadcasts === right.broadcasts && left.earlierCount == right.earlierCount && left.last == right.last
    }
}
