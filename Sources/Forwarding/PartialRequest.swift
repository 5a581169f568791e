import Bytes
import RESP

/// The scan of an incomplete request. Kept apart from the session, because few clients have one at a time.
final class PartialRequest {
    var scanner: RequestScanner
    /// Behind routes or a cluster: whether it is held until it is whole, or passes to the router in pieces.
    var isCollected = false
    var isPassing = false

    init(_ scanner: RequestScanner) { self.scanner = scanner }
}

/// The state of a pinned client, kept apart for the same reason.
final class PinnedBox {
    var session = PinnedSession()
    /// Monotonic time, as last set by the connection.
    var nowMilliseconds = 0
    /// Whether the request that is sent in pieces has an entry in ``sent``.
    var countsPieces = false
    /// The requests whose replies ``PinnedSession/awaited`` counts.
    var sent: SentRequests
    var subscriptions: Subscriptions { didSet { heldNames.change(to: subscriptions.keptBytes) } }
    private var heldNames = HeldBytes()
    /// The arguments of the (un)subscription that is being confirmed.
    var confirmed: [[UInt8]] = []
    /// Changes to the server's scripts since the connection last asked.
    var scripts: [ScriptEvent] = []
    /// The last CLIENT TRACKING that was accepted.
    var tracking: TrackingRequest?
    /// The error in a request that was partly sent to Redis. It is reported once everything before it is answered.
    var failure: RequestError?
    /// Whether any reply was an error.
    var hasError = false

    init(bytesMax: Int) {
        sent = SentRequests(bytesMax: bytesMax)
        subscriptions = Subscriptions(bytesMax: bytesMax)
    }

    /// Resets everything for the next client, except for the memory of its queues.
    func restart() {
        session.restart()
        nowMilliseconds = 0
        countsPieces = false
        sent.removeAll()
        subscriptions.removeAll()
        if !confirmed.isEmpty { confirmed = [] }
        if !scripts.isEmpty { scripts = [] }
        tracking = nil
        failure = nil
        hasError = false
    }
}

/// Keeps the boxes of clients that are no longer pinned for reuse. Most are pinned for one transaction or one call, which should
/// not allocate each time.
final class PinnedBoxReserve {
    private var boxes: [PinnedBox] = []
    private static let boxesMax = 64

    func take() -> PinnedBox? { boxes.popLast() }

    func recycle(_ box: PinnedBox) {
        guard boxes.count < Self.boxesMax else { return }
        box.restart()
        boxes.append(box)
    }
}

extension PinnedBox {
    /// Notes a reply, and the subscription that it confirmed, if any. `awaitedBefore` replies were awaited before it.
    func replyTaken(awaitedBefore: Int) {
        if let confirmation = session.confirmation { confirmed(confirmation) }
        if session.awaited.count < awaitedBefore { firstAnswered() }
    }

    /// Notes that the first request was answered.
    func firstAnswered() {
        sent.removeFirst()
        if !confirmed.isEmpty { confirmed = [] }
    }

    private func confirmed(_ confirmation: PinnedSession.Confirmation) {
        guard let left = confirmation.left else { return subscriptions.lostTrack() }
        if confirmed.isEmpty { confirmed = sent.firstRequest.map { RequestArguments.all(of: $0.span) } ?? [] }
        // An UNSUBSCRIBE without names ends all subscriptions, with a confirmation for each.
        if confirmed.count == 1, !confirmation.isNew { return subscriptions.removeAll(confirmation.kind) }
        // A server may confirm more than was asked for.
        guard left > 0, confirmed.count > left else { return subscriptions.lostTrack() }
        let name = confirmed[confirmed.count - left]
        if confirmation.isNew { subscriptions.insert(confirmation.kind, name) } else { subscriptions.remove(confirmation.kind, name) }
    }
}
