import Bytes
import EventLoop
import Leadership
import Routing
import Sentinel
import Settings

/// The "watch" of a pool that stands for others, each with some of the keys. There is nothing to find: the routes are settings, and each
/// of the other pools has a watch of its own.
final class RoutedPools: PublishingWatch {
    let context: WatchContext
    private let configured: RoutingRules
    private(set) var routing: RoutingRules?
    var topology: Topology

    /// - Parameter pools: the index of each pool by its name.
    init(_ context: WatchContext, _ routes: [Settings.Route], _ faults: [Settings.Fault], name: String, pools: [String: Int]) {
        self.context = context
        topology = Topology(masterName: name)
        configured = RoutingRules(routes, faults, pools: pools)
        routing = configured
    }

    func start() {
        // Stands for all of them. No link leads there.
        guard let ip = IPAddress("127.0.0.1") else { return }
        let address = SocketAddress(ip, port: 0)
        context.routes.lead(to: address, serverName: "")
        topology.generation = context.routes.generation
        topology.sinceMilliseconds = MonotonicClock.wallMilliseconds()
        topology.availability = .serving
        context.publish(topology)
    }

    func stop() {}

    func injectFaults(_ isOn: Bool) -> Bool {
        guard configured.faults != nil else { return false }
        routing = isOn ? configured : configured.withoutFaults
        context.events.routingChanged()
        return true
    }

    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) {
        done(.failed("this service routes to several pools: name one of them"))
    }
}
