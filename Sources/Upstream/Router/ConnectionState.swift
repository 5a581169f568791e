import Bytes
import Fanout
import Forwarding
import RESP
import Routing

/// What a client has set up on its connection where no single server can keep that (``Binding/fanOut(_:)``), and the commands about it.
final class ConnectionState {

    private unowned let router: Router
    private let subscriptions: RoutedSubscriptions
    private let monitor: RoutedMonitor
    let tracking: RoutedTracking
    private(set) var silence = Silence.none
    /// CLIENT NO-EVICT and NO-TOUCH.
    private var flags = LinkOptions()
    /// Whether CLIENT ID has told the client its number, so that others may redirect their invalidations to it.
    var isNumberKnown: Bool { numberedAt != nil }
    /// The pool whose clients can name it.
    private var numberedAt: Int?
    /// Finishes a request that waits for the masters. Returns whether it has.
    private var unfinished: (() -> Bool)?
    private var unfinishedSince = 0
    private(set) var clientCommand: ClientCommand?

    init(_ router: Router) {
        self.router = router
        subscriptions = RoutedSubscriptions(router)
        monitor = RoutedMonitor(router)
        tracking = RoutedTracking(router)
    }

    /// Returns what the link for the client's commands to `node` must have; nil while that cannot be told.
    func options(at node: ClusterMap.Node) -> LinkOptions? {
        var options = flags
        options.tracking = tracking.requests(for: node)
        return tracking.isOn && options.tracking == nil ? nil : options
    }

    /// Nil unless the client tracks keys.
    var activeTracking: RoutedTracking? { tracking.isOn ? tracking : nil }
    var isSubscribed: Bool { subscriptions.isActive }
    var isListening: Bool { subscriptions.isActive || monitor.isOn || silence != .none }
    var holdsUpRequests: Bool { unfinished != nil || subscriptions.awaitsConfirmation }
    var needsRetry: Bool { unfinished != nil || tracking.needsRetry }
    private var isOnlyListening: Bool { !subscriptions.counts.isEmpty && router.session.protocolVersion == 2 }

    private var hasState: Bool { subscriptions.isActive || monitor.isOn || tracking.isOn || !flags.isEmpty }

    var state: Binding.Held {
        let isOther = hasState || unfinished != nil && clientCommand == nil
        return (isOnlyListening ? Binding.Held.onlyListening : []).union(silence != .none ? .silent : []).union(isOther ? .other : [])
    }

    func describe(_ client: inout ListedClient) {
        // The client may have its state on its own link instead.
        guard hasState else { return }
        client.isNotEvicted = flags.isNotEvicted
        client.isNotTouching = flags.isNotTouching
        client.subscriptions = subscriptions.counts
        client.isMonitor = monitor.isOn
        client.isTracking = tracking.isOn
        client.tracksBroadcast = tracking.isBroadcast
        client.redirection = tracking.target
    }

    // MARK: Requests

    static func concerns(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        // A server knows the right words for a wrong number of arguments.
        guard let row = request.row, CommandTable.standard[row].accepts(argumentCount: request.frame.argumentCount) else { return false }
        switch request.kind {
        case .clientID, .clientNoEvict, .clientNoTouch, .clientReply, .clientTracking, .namesClient, .monitor: return true
        case .spending: return request.isAboutClients
        default: return SubscriptionKind.change(by: request.kind) != nil
        }
    }

    /// Returns whether a request waits until the subscriptions stand again, or an UNSUBSCRIBE for earlier commands, which may publish.
    func delays(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        if let (_, isNew) = SubscriptionKind.change(by: request.kind) { return !isNew && router.session.unansweredCount > 0 }
        return subscriptions.delays(isPing: ASCII.equalsIgnoringCase(bytes.extracting(request.frame.name), "PING"))
    }

    /// Returns whether the client wants no reply to its next request, whoever answers it.
    func takeSilence() -> Bool { silence.swallowsNext() }

    /// Does the same for a request of the router. What confirms a subscription is a message.
    func silences(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        guard takeSilence(), SubscriptionKind.change(by: request.kind) == nil else { return false }
        return request.kind != .clientReply || silence.after(RequestArguments.all(of: bytes)) != Silence.none
    }

    /// Handles a request outside of a transaction. Returns false if it is for the servers.
    func take(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        let session = router.session
        if let reply = !subscriptions.counts.isEmpty ? replyWhileSubscribed(bytes, request) : nil {
            tracking.caching = nil
            session.answer(reply)
            return true
        }
        guard Self.concerns(bytes, request) else { return tracking.takes(bytes, request) }
        let arguments = RequestArguments.all(of: bytes)
        let says = { (word: StaticString) in CommandWord.equals(arguments.last ?? [], word) }
        if let (kind, isNew) = SubscriptionKind.change(by: request.kind) {
            tracking.caching = nil
            (isNew ? subscriptions.subscribe : subscriptions.unsubscribe)(kind, Array(arguments.dropFirst()), session.expect())
            return true
        }
        switch request.kind {
        // A server ignores a second one, without a reply.
        case .monitor: if monitor.isOn { session.answer([]) } else { monitor.start(answering: session.expect()) }
        case .clientID:
            publishNumber(at: router.pool.server.index)
            session.answer(Array(":\(router.number.value)\r\n".utf8))
        case .clientReply:
            guard let next = silence.after(arguments) else { return false }
            silence = next
            session.answer(next == .none ? LocalReply.ok : [])
        case .clientNoEvict where says("ON") || says("OFF"): setFlag(\.isNotEvicted, to: says("ON"), arguments)
        case .clientNoTouch where says("ON") || says("OFF"): setFlag(\.isNotTouching, to: says("ON"), arguments)
        case .clientTracking: finish { [unowned self] in tracking.change(arguments) }
        case .namesClient, .spending:
            clientCommand = ClientCommand(arguments, router)
            guard clientCommand != nil else { return false }
            finish { [unowned self] in clientCommand?.reply().map(session.answer) != nil }
        default: return false
        }
        return true
    }

    /// Tries `request` until it has given its answer, or has waited too long for a master.
    private func finish(_ request: @escaping () -> Bool) {
        guard !request() else { return }
        unfinished = request
        unfinishedSince = router.context.loop.nowMilliseconds
    }

    /// Sets a flag if a master allows that. The master is asked to turn it off, which leaves nothing on its link.
    private func setFlag(_ flag: WritableKeyPath<LinkOptions, Bool>, to isOn: Bool, _ arguments: [[UInt8]]) {
        let question = MasterQuestion(arguments.dropLast() + [Array("OFF".utf8)], to: router.group, as: router.links.state) { [unowned router] in
            router.proceed()
        }
        finish { [unowned self] in
            guard router.session.unansweredCount == 0, let verdict = question.poll() else { return false }
            if case .error(let text) = verdict {
                router.session.answer(Array("-\(text)\r\n".utf8))
                return true
            }
            flags[keyPath: flag] = isOn
            if isOn { router.links.useOwn(leavingTraces: true) }
            router.links.optionsChanged()
            router.session.answer(LocalReply.ok)
            return true
        }
    }

    /// Returns the reply to PING, or Redis's error for a command that a subscribed client may not call with version 2 of the protocol. Nil if
    /// it may, or if a server has to refuse it for another reason.
    private func replyWhileSubscribed(_ bytes: Span<UInt8>, _ request: Request) -> [UInt8]? {
        guard SubscriptionKind.change(by: request.kind) == nil, let row = request.row, let name = CommandTable.standard.name(at: row),
            CommandTable.standard[row].accepts(argumentCount: request.frame.argumentCount)
        else { return nil }
        if CommandTable.standard.isContainer(row), request.frame.argumentCount > 1 { return nil }
        guard name == "ping" else {
            let code = request.kind == .exec ? "EXECABORT Transaction discarded because of:" : "ERR"
            let text =
                "-\(code) Can't execute '\(name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n"
            return isOnlyListening ? Array(text.utf8) : nil
        }
        guard request.frame.argumentCount <= 2 else { return nil }
        guard isOnlyListening || request.frame.argumentCount > 1 else { return Array("+PONG\r\n".utf8) }
        var output = Array((isOnlyListening ? "*2\r\n$4\r\npong\r\n" : "").utf8)
        bytes.extracting(request.frame.second).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
        return output
    }

    private func publishNumber(at pool: Int?) {
        guard pool != numberedAt else { return }
        if let former = exchange(&numberedAt, with: pool) { router.context.forgetLinkID(router.number.value, as: router.number, pool: former) }
        if let pool { router.context.noteLinkID(router.number.value, as: router.number, pool: pool) }
    }

    // MARK: Events

    /// See ``Router/restore(_:on:after:)``.
    func restore(_ state: LinkState, on link: UpstreamLink?, after lost: (pool: Int, server: ServerTrace)?) {
        flags.isNotEvicted = state.options.isNotEvicted
        flags.isNotTouching = state.options.isNotTouching
        subscriptions.restore(state, on: link, after: lost)
        if state.topics.contains(where: { $0.name == TrackingRequest.channel }) { invalidate(TrackingRequest.allKeys) }
        if state.options.isMonitoring { monitor.start(answering: nil) }
        if let requests = state.options.tracking { tracking.restore(requests) }
        if !flags.isEmpty || tracking.isOn { router.links.useOwn(leavingTraces: true) }
    }

    /// Tells the client which keys have changed: an array of them, or null for all.
    func invalidate(_ keys: [UInt8]) {
        let version = router.session.protocolVersion
        guard version == 3 || !subscriptions.counts.isEmpty else { return }
        router.session.push(invalidation: TrackingRequest.message(keys, protocolVersion: version).span)
        router.limitHeldMessages()
    }

    func proceed() {
        if let request = unfinished, request() || failIfOverdue() {
            unfinished = nil
            clientCommand = nil
        }
        tracking.proceed()
    }

    private func failIfOverdue() -> Bool {
        let now = router.context.loop.nowMilliseconds
        if router.session.unansweredCount > 0 || router.pool.hasRoute && router.group.servers.allSatisfy(\.isServing) {
            unfinishedSince = now
            return false
        }
        guard router.pool.isOverdue(since: unfinishedSince) else { return false }
        router.session.fail(router.session.expect(), router.session.map.noMaster())
        return true
    }

    func mapChanged(from former: ShardMap) {
        if isNumberKnown { publishNumber(at: router.pool.server.index) }
        tracking.mapChanged(from: former)
        subscriptions.mapChanged()
        monitor.mapChanged()
    }

    func sweep() { subscriptions.sweep() }

    func stop() {
        (unfinished, clientCommand) = (nil, nil)
        subscriptions.stop()
        monitor.stop()
        tracking.stopRelay()
        publishNumber(at: nil)
    }
}
