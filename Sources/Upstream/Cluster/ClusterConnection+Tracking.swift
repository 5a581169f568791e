import Bytes
import Cluster
import Forwarding
import RESP
import Routing

/// CLIENT TRACKING: every master tracks what it has served, and tells it on the client's own link.
///
/// Source: https://redis.io/docs/latest/commands/client-tracking/
extension ClusterConnection {
    private static let allKeys = Array("_\r\n".utf8)

    /// Sends CLIENT TRACKING to all masters. Returns false while links must be opened, or replies awaited, first.
    func track(_ arguments: [[UInt8]]) -> Bool {
        (usesOwnLinks, leavesTraces) = (true, true)
        let masters = server.map.masters
        let isOn = arguments.count > 2 && CommandWord.equals(arguments[2], "ON")
        if isOn, let target = InvalidationRelay.target(of: arguments) {
            if relay?.target != target { relay = InvalidationRelay(self, target: target) }
        } else {
            relay = nil
        }
        guard session.unansweredCount == 0, !masters.isEmpty, masters.allSatisfy({ canSend(to: $0) }), relay?.isReady != false else { return false }
        session.submit(masters.map { ($0, request(arguments, for: $0)) }, now: context.loop.nowMilliseconds)
        guard isOn else {
            tracking = []
            return true
        }
        if !tracking.contains(arguments) { tracking.append(arguments) }
        for index in nodeLinks.indices { nodeLinks[index].isPrepared = true }
        return true
    }

    private func request(_ arguments: [[UInt8]], for node: ClusterMap.Node) -> [UInt8] {
        let arguments = trackedNames?.sent(arguments) ?? arguments
        if let redirected = relay?.request(arguments, for: node) { return redirected }
        var output: [UInt8] = []
        CommandWriter.append(arguments, to: &output)
        return output
    }

    /// Translates the names of changed keys; nil where that is not needed.
    private var trackedNames: TrackedNames? { TrackedNames(server.map.routes, tracking) }

    /// Passes on what a server sends unasked, such as the names of changed keys.
    func receivedPush(_ message: Span<UInt8>, from link: SharedLink) {
        guard let keys = Self.changedKeys(in: message), let names = trackedNames, let node = node(of: link) else { return session.push(message) }
        if let known = names.names(of: message.extracting(keys), in: node) { invalidate(known) }
    }

    /// Returns the names of keys that `node` has reported, for the client that the invalidations go to; nil if there are none.
    func redirectedKeys(_ keys: Span<UInt8>, from node: ClusterMap.Node) -> [UInt8]? {
        guard let names = trackedNames else {
            return [UInt8](keys)
        }
        return names.names(of: keys, in: node)
    }

    /// Returns where a message names changed keys; nil if it is about something else.
    static func changedKeys(in message: Span<UInt8>) -> Range<Int>? {
        var reader = ReplyReader()
        guard case .push(count: 2)? = reader.next(in: message), case .bulkString(let word)? = reader.next(in: message),
            message.extracting(word).spells("invalidate")
        else { return nil }
        return (word.upperBound + 2)..<message.count
    }

    /// Returns what makes `node` track for the client; nil while it cannot be told where to send the messages.
    func trackingRequests(for node: ClusterMap.Node) -> [[UInt8]]? {
        guard let relay else { return tracking.map { request($0, for: node) } }
        let requests = tracking.compactMap { relay.request(trackedNames?.sent($0) ?? $0, for: node) }
        return requests.count == tracking.count ? requests : nil
    }

    /// Notes that `node` has another link for the messages.
    func trackAnew(at node: ClusterMap.Node) {
        guard !tracking.isEmpty else { return }
        for index in nodeLinks.indices where nodeLinks[index].node == node { nodeLinks[index].isPrepared = false }
        mustTrackAnew = true
    }

    /// Notes that the routes have changed: nobody reports what the client has read in another pool, or by another name.
    func trackElsewhere() {
        for index in nodeLinks.indices { nodeLinks[index].isPrepared = false }
        mustTrackAnew = true
        invalidateAll()
    }

    /// Notes that a link has ended. The client has read nothing over one that never tracked, such as each attempt to reach a dead master.
    func linkWasLost(hasTracked: Bool) {
        (mustTrackAnew, hasTrackingGap) = (true, true)
        if hasTracked { invalidateAll() }
    }

    /// Makes the client forget everything.
    private func invalidateAll() {
        if let relay { relay.pass(on: Self.allKeys) } else { invalidate(Self.allKeys) }
    }

    /// Makes every master track for the client, also those that it has not asked for anything.
    func keepTracking() {
        relay?.follow()
        mustTrackAnew = !tracking.isEmpty && !server.map.masters.allSatisfy { canSend(to: $0) }
        guard !mustTrackAnew, exchange(&hasTrackingGap, with: false) else { return }
        // A broadcast also stands for what the client has read over other connections meanwhile.
        if tracking.contains(where: { $0.contains { CommandWord.equals($0, "BCAST") } }) { invalidateAll() }
    }

    /// Handles CLIENT CACHING, which is about the next command, wherever that goes. Returns false for any other request, and for one that a
    /// server would refuse.
    func decidesCaching(_ request: Span<UInt8>, _ frame: RequestFrame) -> Bool {
        guard frame.argumentCount == 3, ASCII.equalsIgnoringCase(request.extracting(frame.second), "CACHING"),
            ASCII.equalsIgnoringCase(request.extracting(frame.name), "CLIENT")
        else { return false }
        let last = RequestArguments.all(of: request).last ?? []
        let isMode = { [tracking] (word: StaticString) in tracking.contains { $0.contains { CommandWord.equals($0, word) } } }
        guard CommandWord.equals(last, "YES") && isMode("OPTIN") || CommandWord.equals(last, "NO") && isMode("OPTOUT") else { return false }
        session.answer(Array("+OK\r\n".utf8))
        session.companion = []
        session.companion.append(request)
        return true
    }

    /// Tells the client which keys have changed: an array of them, or null for all.
    func invalidate(_ keys: [UInt8]) {
        if session.protocolVersion == 3 {
            session.push((Array(">2\r\n$10\r\ninvalidate\r\n".utf8) + keys).span)
        } else if subscriptionCount > 0 {
            let payload = keys == Self.allKeys ? Array("$-1\r\n".utf8) : keys
            session.push((Array("*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n".utf8) + payload).span)
        }
    }

    /// Tells the client that the one that its invalidations go to has left.
    func redirectionEnded(_ target: Int) {
        guard relay?.target == target, session.protocolVersion == 3 else { return }
        session.push(Array(">2\r\n$21\r\ntracking-redir-broken\r\n:\(target)\r\n".utf8).span)
    }
}
