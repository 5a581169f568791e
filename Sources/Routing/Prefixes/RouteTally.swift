import Forwarding
import RESP

/// Counts the keys in commands by their routes, for one service on one loop.
public struct RouteTally {
    private var routes: KeyRoutes?
    /// By the route's place plus one, so that the route of all other keys comes first.
    private var counts: [Int] = []
    /// What was counted before the routes changed, by prefix.
    private var earlier: [[UInt8]: Int] = [:]

    public init() {}

    /// The counts by the prefixes of the current routes.
    public var byPrefix: [[UInt8]: Int] {
        var all: [[UInt8]: Int] = [:]
        for (index, count) in counts.enumerated() {
            if let name = routes?.route(at: index - 1)?.name { all[name, default: earlier[name] ?? 0] += count }
        }
        return all
    }

    /// Goes on with other routes. Those that stay keep their counts.
    public mutating func routesChanged(_ routes: KeyRoutes?) {
        earlier = byPrefix
        self.routes = routes
        counts = Array(repeating: 0, count: routes.map { $0.placeCount + 1 } ?? 0)
    }

    /// Counts the keys of one whole request.
    ///
    /// - Parameter place: the command's place in the table of `commands`.
    public mutating func count(_ request: Span<UInt8>, _ frame: RequestFrame, at place: Int, _ commands: CommandRoutes) {
        guard let routes else { return }
        if commands.hasOneKey(at: place, argumentCount: frame.argumentCount) {
            counts[routes.place(of: request.extracting(frame.second)) + 1] &+= 1
        } else {
            for key in commands.keys(of: request) ?? [] { counts[routes.place(of: request.extracting(key)) + 1] &+= 1 }
        }
    }

    /// Counts the keys of the requests for which `plan` was made.
    public mutating func count(_ bytes: Span<UInt8>, _ run: RequestRun, _ unit: RunPlan.Unit, _ plan: RunPlan) {
        guard !counts.isEmpty else { return }
        if plan.hasOneRoute {
            counts[plan.way + 1] &+= plan.keyCount
        } else if let routes {
            _ = RequestKeys.forEach(in: bytes, run, unit, .acrossPools) { key, _ in
                counts[routes.place(of: key) + 1] &+= 1
                return true
            }
        }
    }
}
