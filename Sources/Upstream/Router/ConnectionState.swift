import Bytes
import Cluster
import Forwarding
import RESP
import Routing

/// What a client behind routes or a cluster has set up on its connection, and the commands about that. Before one master, Redis keeps it on
/// the client's own link; here no single server can.
final class ConnectionState {
    /// Which replies the client does not want (CLIENT REPLY).
    enum Silence { case none, next, all }

    private unowned let router: Router
    private let subscriptions: ClusterSubscriptions
    private let tracking: RoutedTracking
    private(set) var silence = Silence.none
    /// Whether the client has sent CLIENT NO-TOUCH ON, which every link must know.
    private(set) var isNotTouching = false
    /// Whether CLIENT ID has told the client its number, so that others may redirect their invalidations to it.
    private(set) var isNumberKnown = false
    /// Finishes a request that waits for the masters. Returns whether it has.
    private var unfinished: (() -> Bool)?
    private(set) var clientCommand: ClientCommand?

    init(_ router: Router) { (self.router, subscriptions, tracking) = (router, ClusterSubscriptions(router), RoutedTracking(router)) }

    /// Nil unless the client tracks keys.
    var activeTracking: RoutedTracking? { tracking.isOn ? tracking : nil }
    var isListening: Bool { subscriptions.isActive || silence != .none }
    var holdsUpRequests: Bool { unfinished != nil || subscriptions.awaitsConfirmation }
    var needsRetry: Bool { unfinished != nil || tracking.needsRetry }
    private var isOnlyListening: Bool { subscriptions.count > 0 && router.session.protocolVersion == 2 }

    var state: RoutedState {
        let isOther = subscriptions.isActive || tracking.isOn || isNotTouching || unfinished != nil
        return (isOnlyListening ? RoutedState.onlyListening : []).union(silence != .none ? .silent : []).union(isOther ? .other : [])
    }

    func describe(_ client: inout ListedClient) {
        subscriptions.describe(&client)
        (client.isTracking, client.redirection) = (tracking.isOn, tracking.target)
    }

    // MARK: Requests

    /// Returns whether the request is about the connection.
    static func concerns(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        // A server knows the right words for a wrong number of arguments.
        guard let row = request.row, CommandTable.standard[row].accepts(argumentCount: request.frame.argumentCount) else { return false }
        switch request.kind {
        case .clientID, .clientNoEvict, .clientNoTouch, .clientReply, .clientTracking, .namesClient, .monitor: return true
        case .spending: return CommandTable.standard.name(at: row).map(["client|list", "client|info"].contains) == true
        default: return SubscriptionKind.change(by: request.kind) != nil
        }
    }

    /// Returns whether a request must wait until the client's subscriptions stand again.
    func delays(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        SubscriptionKind.change(by: request.kind) == nil
            && subscriptions.delays(isPing: ASCII.equalsIgnoringCase(bytes.extracting(request.frame.name), "PING"))
    }

    /// Returns whether the client wants no reply to its next request, whoever answers it.
    func takeSilence() -> Bool {
        defer { if silence == .next { silence = .none } }
        return silence != .none
    }

    /// Does the same for a request of the router. What confirms a subscription is a message.
    func silences(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        guard takeSilence(), SubscriptionKind.change(by: request.kind) == nil else { return false }
        return request.kind != .clientReply || !CommandWord.equals(RequestArguments.all(of: bytes).last ?? [], "ON")
    }

    /// Handles a request outside of a transaction. Returns false if it is for the servers.
    func take(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        let session = router.session
        if let reply = subscriptions.count > 0 ? replyWhileSubscribed(bytes, request) : nil {
            session.answer(reply)
            return true
        }
        guard Self.concerns(bytes, request) else { return tracking.takes(bytes, request) }
        let arguments = RequestArguments.all(of: bytes)
        let says = { (word: StaticString) in CommandWord.equals(arguments.last ?? [], word) }
        if let (kind, isNew) = SubscriptionKind.change(by: request.kind) {
            (isNew ? subscriptions.subscribe : subscriptions.unsubscribe)(kind, Array(arguments.dropFirst()), session.expect())
            return true
        }
        switch request.kind {
        case .monitor: subscriptions.monitor(place: session.expect())
        case .clientID:
            if !exchange(&isNumberKnown, with: true) { router.context.noteLinkID(router.number.value, as: router.number, pool: router.pool.index) }
            session.answer(Array(":\(router.number.value)\r\n".utf8))
        case .clientReply where says("ON") || says("OFF") || says("SKIP"):
            silence = says("ON") ? .none : says("OFF") || silence == .all ? .all : .next
            session.answer(says("ON") ? LocalReply.ok : [])
        case .clientNoEvict where says("ON") || says("OFF"): session.answer(LocalReply.ok)
        case .clientNoTouch where says("ON") || says("OFF"): finish { [unowned self] in touch(says("OFF")) }
        case .clientTracking: finish { [unowned self] in tracking.change(arguments) }
        case .namesClient, .spending:
            clientCommand = ClientCommand(arguments, router)
            guard clientCommand != nil else { return false }
            finish { [unowned self] in clientCommand?.reply().map(session.answer) != nil }
        default: return false
        }
        return true
    }

    private func finish(_ request: @escaping () -> Bool) { if !request() { unfinished = request } }

    /// Returns false while earlier requests are not on their way.
    private func touch(_ isTouching: Bool) -> Bool {
        guard !router.session.isWaiting else { return false }
        isNotTouching = !isTouching
        if isNotTouching { router.links.useOwn(leavingTraces: true) }
        router.session.answer(LocalReply.ok)
        return true
    }

    /// Returns the reply to PING, or Redis's error for a command that a subscribed client may not call with version 2 of the protocol. Nil if
    /// it may, or if a server has to refuse it for another reason.
    private func replyWhileSubscribed(_ bytes: Span<UInt8>, _ request: Request) -> [UInt8]? {
        guard SubscriptionKind.change(by: request.kind) == nil, let row = request.row, let name = CommandTable.standard.name(at: row),
            CommandTable.standard[row].accepts(argumentCount: request.frame.argumentCount)
        else { return nil }
        guard name == "ping" else {
            let text = "-ERR Can't execute '\(name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n"
            return isOnlyListening ? Array(text.utf8) : nil
        }
        guard request.frame.argumentCount <= 2 else { return nil }
        guard isOnlyListening || request.frame.argumentCount > 1 else { return Array("+PONG\r\n".utf8) }
        var output = Array((isOnlyListening ? "*2\r\n$4\r\npong\r\n" : "").utf8)
        bytes.extracting(request.frame.second).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
        return output
    }

    // MARK: Events

    /// Tells the client which keys have changed: an array of them, or null for all.
    func invalidate(_ keys: [UInt8]) {
        let version = router.session.protocolVersion
        if version == 3 || subscriptions.count > 0 { router.session.push(TrackingRequest.message(keys, protocolVersion: version).span) }
    }

    func proceed() {
        if unfinished?() == true { (unfinished, clientCommand) = (nil, nil) }
        tracking.proceed()
    }

    func mapChanged(from former: ClusterMap) {
        tracking.mapChanged(from: former)
        subscriptions.mapChanged()
    }

    func sweep() { subscriptions.follow() }

    func stop() {
        (unfinished, clientCommand) = (nil, nil)
        subscriptions.stop()
        tracking.stopRelay()
        if isNumberKnown { router.context.forgetLinkID(router.number.value, as: router.number, pool: router.pool.index) }
    }
}
