import Bytes
import Fanout
import Forwarding
import Routing

/// MONITOR at several masters. The first answer counts for all.
final class RoutedMonitor {
    private unowned let router: Router
    /// Each with what lets its pool hide the proxy's own commands.
    private var listeners: [ClusterMap.Node: (link: SubscriberLink, monitor: Monitor)] = [:]
    private lazy var ownTraffic = router.context.ownTraffic.view()
    /// The place of the unanswered MONITOR.
    private var place: Int?
    private(set) var isOn = false

    init(_ router: Router) { self.router = router }

    func start(answering place: Int?) {
        self.place = place
        isOn = true
        ownTraffic = router.context.ownTraffic.view()
        mapChanged()
    }

    func stop() {
        isOn = false
        mapChanged()
    }

    func mapChanged() {
        let masters = isOn ? router.group.map.masters : []
        for node in listeners.keys where !masters.contains(node) { listeners.removeValue(forKey: node)?.link.stop() }
        for node in masters where listeners[node] == nil {
            let listener = router.makeListener(at: node)
            listeners[node] = (listener, Monitor(router.context.pools[node].census))
            listener.received = { [unowned self] in received($0, $1, from: node) }
            listener.state.options.isMonitoring = true
            listener.flush()
        }
    }

    private func received(_ event: LinkState.Event, _ reply: Span<UInt8>, from node: ClusterMap.Node) {
        let context = router.context
        if event == .message {
            if !context.ownTraffic.isShown(by: reply, now: context.loop.nowMilliseconds, in: &ownTraffic) { router.session.push(reply) }
        } else if let place = place.take() {
            router.session.complete(place, [UInt8](reply))
            if event == .optionRefused { stop() }
        } else if event == .optionRefused {
            router.links.setupWasRefused(by: node)
        }
    }
}
