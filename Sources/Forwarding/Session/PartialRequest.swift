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
    /// The subscriptions that the server has confirmed.
    var link = LinkState() { didSet { heldNames.change(to: link.keptBytes) } }
    /// Whether some of their names are missing, so that they cannot be restored.
    var lacksTopics = false
    private let bytesMax: Int
    private var heldNames = HeldBytes()
    /// The arguments of the (un)subscription that is being confirmed.
    var confirmed: [[UInt8]] = []
    /// Changes to the server's scripts since the connection last asked.
    var scripts: [ScriptEvent] = []
    /// The last CLIENT TRACKING that was accepted.
    var tracking: TrackingRequest?
    /// The error in a request that was partly sent to Redis. It is reported once everything before it is answered.
    var failure: RequestError?
    /// The answered requests of the open transaction, and whether any of them is missing.
    var queued: [UInt8] = []
    var lacksQueued = false
    /// Whether any reply was an error.
    var hasError = false
    /// The first two words of the commands that the table lacks, as requests. The server may describe them only afterwards.
    private var unknownCommands: Set<[UInt8]> = []
    private static let unknownCommandsMax = 16

    init(bytesMax: Int) {
        sent = SentRequests(bytesMax: bytesMax)
        self.bytesMax = bytesMax
    }

    /// Resets everything for the next client, except for the memory of its queues.
    func restart() {
        session.restart()
        nowMilliseconds = 0
        countsPieces = false
        sent.removeAll()
        if !link.isEmpty { link = LinkState() }
        lacksTopics = false
        if !confirmed.isEmpty { confirmed = [] }
        if !scripts.isEmpty { scripts = [] }
        tracking = nil
        failure = nil
        hasError = false
        if !unknownCommands.isEmpty { unknownCommands = [] }
        forgetQueued()
    }

    func noteUnknownCommand(_ request: Span<UInt8>) {
        guard unknownCommands.count < Self.unknownCommandsMax, let frame = KeptRequest.frame(in: request),
            frame.name.count + frame.second.count <= 256
        else { return }
        unknownCommands.insert(CommandWriter.encode([[UInt8](request.extracting(frame.name)), [UInt8](request.extracting(frame.second))]))
    }

    /// Returns whether such a command has set state, which would be lost with the link.
    func hasUnknownState(_ kinds: CommandKinds) -> Bool { session.tie != .none && unknownCommands.contains { kinds.setsConnectionState($0.span) } }

    private func forgetQueued() {
        lacksQueued = false
        if !queued.isEmpty { queued.removeAll(keepingCapacity: queued.count <= 4096) }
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
        if let confirmation = session.confirmation, !keep(confirmation) { lacksTopics = true }
        if session.awaited.count < awaitedBefore { firstAnswered() }
    }

    /// Notes that the first request was answered.
    func firstAnswered() {
        if !session.isInTransaction {
            forgetQueued()
        } else if queued.count > bytesMax || !sent.appendFirst(to: &queued) {
            lacksQueued = true
        }
        sent.removeFirst()
        if !confirmed.isEmpty { confirmed = [] }
    }

    /// Returns false if the name of the subscription cannot be kept.
    private func keep(_ confirmation: PinnedSession.Confirmation) -> Bool {
        guard let left = confirmation.left else { return false }
        if confirmed.isEmpty { confirmed = sent.firstRequest.map { RequestArguments.all(of: $0.span) } ?? [] }
        // An UNSUBSCRIBE without names ends all subscriptions, with a confirmation for each.
        if confirmed.count == 1, !confirmation.isNew {
            guard left == 0 else { return true }
            for topic in link.topics where topic.kind == confirmation.kind { link.clientChanged(topic, isSubscribed: false) }
            return true
        }
        // A server may confirm more than was asked for.
        guard left > 0, confirmed.count > left else { return false }
        let topic = ChannelTopic(kind: confirmation.kind, name: confirmed[confirmed.count - left])
        guard !confirmation.isNew || link.keptBytes + TopicMemory.bytes(of: topic) <= bytesMax else { return false }
        link.clientChanged(topic, isSubscribed: confirmation.isNew)
        return true
    }

    /// All that another link must have in place of this one.
    var wantedState: LinkState {
        var wanted = link
        wanted.options.isNotEvicted = session.options.contains(.noEvict)
        wanted.options.isNotTouching = session.options.contains(.noTouch)
        wanted.options.tracking = session.options.contains(.tracking) ? tracking?.requests ?? [] : []
        wanted.options.isMonitoring = session.isMonitoring
        return wanted
    }
}
