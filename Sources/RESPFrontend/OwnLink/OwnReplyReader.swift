import EventLoop
import Forwarding
import Observability
import RESP
import Upstream

/// Passes the bytes of a client's own link on to the client, and acts on the replies that concern the proxy.
struct OwnReplyReader {
    /// Why the bytes cannot be passed on as they are, from some offset on.
    private enum Interruption {
        /// The bytes up to `end` are held back, discarded or replaced.
        case replaced(by: [UInt8], end: Int)
        /// The server is not a usable master. Behind a migration's fence, no later request has run either.
        case disowned(isFenced: Bool)
        /// The reply is an error of the proxy, in whose place the client is disconnected.
        case closes(CloseReason)
    }

    let own: OwnLink
    let link: UpstreamLink
    let socket: StreamSocket
    private var client: RESPConnection { own.client }
    private var replies: OwnLinkReplies { own.replies }
    private var pool: UpstreamPool { own.pool }
    private var context: LoopContext { pool.context }
    private var isEndless: Bool { client.session.pin?.isEndless ?? false }

    /// Returns false if the link is lost or the client is closed, so that nothing is left to do.
    func read(_ bytes: UnsafeRawBufferPointer) -> Bool {
        if let whole = replies.joined(with: bytes) {
            return whole.withUnsafeBytes(read)
        }
        var rest = bytes
        while !rest.isEmpty, own.link != nil {
            guard !isEndless else {
                passUnread(rest)
                break
            }
            var (end, interruption) = readReplies(rest)
            if let pin = client.session.pin, pin.isMonitoring {
                replies.monitors(context.ownTraffic, Monitor(pool.census))
            }
            send(UnsafeRawBufferPointer(rebasing: rest[..<end]))
            switch interruption {
            case nil: break
            case .replaced(let replacement, let replacedEnd):
                if !replacement.isEmpty {
                    client.answer(replacement)
                }
                end = replacedEnd
            case .disowned(let isFenced):
                OwnLinkLoss(own: own, link: link).disowned(isFenced: isFenced)
                return false
            case .closes(let reason):
                client.close(reason)
                return false
            }
            rest = UnsafeRawBufferPointer(rebasing: rest[end...])
        }
        return true
    }

    private func send(_ bytes: UnsafeRawBufferPointer) {
        context.countBytes(bytes.count, to: client.owner)
        socket.sendNow(bytes)
    }

    /// Passes on all but MONITOR's lines about the proxy's own commands, and the reply to the proxy's QUIT.
    private func passUnread(_ bytes: UnsafeRawBufferPointer) {
        func pass(_ lines: UnsafeRawBufferPointer) {
            let span = lines.bindMemory(to: UInt8.self).span
            guard let shown = replies.monitorFilter?.shown(span, traffic: context.ownTraffic, now: context.loop.nowMilliseconds) else {
                return send(lines)
            }
            shown.withUnsafeBytes(send)
        }
        if let pin = client.session.pin, pin.isEnding {
            return replies.beforeFarewell(bytes).withUnsafeBytes(pass)
        }
        replies.passed(bytes)
        pass(bytes)
    }

    /// Reads replies up to the first one that the client must not get as it is. Returns how many bytes are for the client.
    private func readReplies(_ bytes: UnsafeRawBufferPointer) -> (byteCount: Int, Interruption?) {
        let span = bytes.bindMemory(to: UInt8.self).span
        let pin = client.session.pin
        let dropsPushes = !(pin?.mayReceivePushes ?? false)
        var start = 0
        while start < bytes.count, own.link != nil, !isEndless {
            let earlierBytes = replies.partialBytes
            switch replies.advance(span, from: start, pin?.replyReading ?? .nothing, dropsPushes: dropsPushes) {
            case .held: return (start, .replaced(by: [], end: bytes.count))
            case .discarded(let end):
                own.hasDiscardedPush = true
                return (start, .replaced(by: [], end: end))
            case .unreadable:
                pin?.repliesBecameUnreadable()
                return (bytes.count, nil)
            case .incomplete:
                if replies.partialBytes > pool.settings.client.largeReplyBytes {
                    client.receivesLargeReply()
                }
                return (bytes.count, nil)
            case .reply(let marker, let end, let edges):
                let reply = span.extracting(start..<end)
                let isWhole = earlierBytes == 0
                if marker == UInt8(ascii: "-"), let pin, let interruption = judge(error: isWhole ? reply : Span(), pin) {
                    return (start, interruption)
                }
                noteSize(earlierBytes + reply.count, isPush: marker == UInt8(ascii: ">"))
                let translated = isWhole ? pin.flatMap { translation(of: reply, $0) } : nil
                let effect = client.session.ownReplyArrived(marker: marker, edges: edges)
                carryOut(effect)
                if isWhole, let replacement = withClientNumber(reply, effect) ?? translated {
                    return (start, .replaced(by: replacement, end: end))
                }
                start = end
                if start < bytes.count, own.link != nil, !isEndless {
                    let bytesMax = min(pool.settings.client.largeReplyBytes, context.traffic.notableReplyBytes - 1)
                    start = client.session.plainOwnRepliesArrived(span, from: start, bytesMax: bytesMax)
                }
            }
        }
        return (start, nil)
    }

    private func carryOut(_ effect: OwnReplyEffect) {
        var pools: [UpstreamPool] { pool === client.pool ? [pool] : [pool, client.pool] }
        switch effect {
        case .none: break
        case .settled(let change): change.apply(to: &link.carried)
        case .authenticated(let user, let password, let change):
            client.loggedIn(as: pool.users.identity(user: user, password: password))
            link.carried.identity = client.session.state.identity
            change.apply(to: &link.carried)
        case .loginRefused(let user): ConnectionCommands(client: client).noteRefusalByRedis(user: user)
        case .linkID(let id): link.isKnown(by: id, as: client.number)
        case .redirected(let listener): StateRestorer(client: client).enlist(listener)
        case .serverReconfigured:
            for changed in pools {
                context.serverReconfigured(changed)
            }
        case .serverPaused(let milliseconds):
            for paused in pools {
                context.serverPaused(paused, milliseconds: milliseconds)
            }
        case .surplus: context.sawSurplusReply(at: pool, isShared: false)
        case .reset: client.forgetAll()
        }
    }

    // MARK: Errors

    /// Returns nil if the client gets the error, which is empty here if it has come in pieces.
    private func judge(error: Span<UInt8>, _ pin: Pin) -> Interruption? {
        let isFenced = pool.settings.isMoving && NotMasterReply.isOfFence(error)
        let isOfScript = pin.nextKind?.callsScript ?? false
        let isOfServer = pin.nextKind?.isAnsweredByServer ?? false
        if isOfServer || isOfScript && isFenced, showsNoMaster(error, pin) {
            return .disowned(isFenced: isFenced)
        }
        // A script can return the same words. After its error, the link is checked anyway before another client gets it.
        if !isOfScript, RequestError.isReported(by: error) {
            link.spend()
        }
        context.traffic.sawError(error, for: client.owner)
        let isInserted = error.withUnsafeBytes { InsertedError.matches($0, isOfScript: isOfScript, mayRefuseWrites: link.mayRefuseWrites) }
        guard isInserted else { return nil }
        let lacksMaster: Bool = error.withUnsafeBytes { WriteRefusal(reply: $0) == .cutOff }
        return client.disconnectionInPlaceOfError(awaitsData: lacksMaster && pin.nextKind?.mayAwaitData == true).map(Interruption.closes)
    }

    /// Returns whether the server's own `error` says that it ran nothing because it is not a usable master.
    private func showsNoMaster(_ error: Span<UInt8>, _ pin: Pin) -> Bool {
        if NotMasterReply.wantsReplicas(error) {
            return pool.awaitsReplicas && pin.awaitedCount == 1 && pin.leavesNothing
        }
        if link.isUnblocking {
            return pin.isBlocking && NotMasterReply.isUnblocking(error)
        }
        guard pool.believesDenials, NotMasterReply.matches(error) || pin.isBlocking && NotMasterReply.isForcedUnblocking(error) else { return false }
        context.masterDenied(pool, isReadOnly: NotMasterReply.isReadOnly(error))
        // If there is no other server, clients that are disconnected with their link should get the server's error instead.
        return client.session.canLoseOwnLink || !pool.settings.endsKnownClients
    }

    // MARK: Replies that speak of the link, and must speak of the proxy

    private func translation(of reply: Span<UInt8>, _ pin: Pin) -> [UInt8]? {
        guard pin.awaitsInformation, context.settings.listen.presentsCluster else {
            return client.pool.serverGroup == nil ? nil : pin.withListenerNumber(reply)
        }
        guard case .replaced(_, let text) = InformationReply.counted(reply, difference: 0, presentsCluster: true) else { return nil }
        return text + Array("\r\n".utf8)
    }

    /// Returns the reply to CLIENT ID or HELLO with the client's number in place of the link's id; nil for other replies.
    private func withClientNumber(_ reply: Span<UInt8>, _ effect: OwnReplyEffect) -> [UInt8]? {
        if case .linkID = effect, client.knowsNumber {
            return Array(":\(client.number.value)\r\n".utf8)
        }
        guard effect.change != nil else { return nil }
        let knowsLinkID = client.session.keepsLink && !client.knowsNumber
        let presentsCluster = context.settings.listen.presentsCluster
        guard !knowsLinkID || presentsCluster, let facts = ReplyValue(reply), let words = facts.elements,
            words.contains(where: { $0.text == "proto" })
        else { return nil }
        client.knowsNumber = !knowsLinkID
        let id = knowsLinkID ? nil : Int64(client.number.value)
        return GreetingReply.make(facts, protocolVersion: client.session.state.protocolVersion, clientID: id, presentsCluster: presentsCluster)
    }

    // MARK: What the status shows

    private func noteSize(_ byteCount: Int, isPush: Bool) {
        if byteCount > pool.settings.client.largeReplyBytes {
            client.receivesLargeReply()
        }
        guard byteCount >= context.traffic.notableReplyBytes, !isPush else { return }
        client.session.pin?.withRequests { context.traffic.sawLargeReply(byteCount, to: $0, for: client.owner) }
    }

    func noteIfLate(since lastReceivedAt: Int) {
        guard let pin = client.session.pin, let sentAt = pin.oldestSentAt else { return }
        let waited = context.loop.nowMilliseconds - max(lastReceivedAt, sentAt)
        guard waited >= Incident.slowMilliseconds, !pin.isBlocking, replies.partialBytes == 0 else { return }
        context.traffic.repliesWereLate(waited, at: pool) { examine in
            pin.withRequests { KeptRequest.forEachFrame(in: $0, countMax: TrafficMeter.examinedMax) { examine(client.owner, $0, $1) } }
        }
    }
}
