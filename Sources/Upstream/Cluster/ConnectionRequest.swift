import Bytes
import Forwarding
import RESP

/// A request about the connection itself, which no node needs to run.
struct ConnectionRequest {
    let kind: CommandKind
    let arguments: [[UInt8]]
    let byteCount: Int

    /// Returns nil for all other requests.
    ///
    /// - Parameters:
    ///   - answersPing: whether no node is needed for a PING either.
    ///   - isListed: whether CLIENT LIST shows the client.
    init?(_ kind: CommandKind, _ request: Span<UInt8>, _ frame: RequestFrame, answersPing: Bool, isListed: @autoclosure () -> Bool) {
        switch kind {
        // A server knows the right words for a wrong number of arguments.
        case _
        where !CommandTable.standard.traits(of: request.extracting(frame.name), second: request.extracting(frame.second)).accepts(
            argumentCount: frame.argumentCount):
            return nil
        case .hello, .auth, .select, .reset, .quit, .clientSetName, .clientGetName, .clientSetInfo, .clientID, .clientNoEvict, .clientNoTouch,
            .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe, .monitor, .clientReply, .clientTracking, .namesClient:
            break
        case .spending where ASCII.equalsIgnoringCase(request.extracting(frame.name), "CLIENT"):
            let action = request.extracting(frame.second)
            guard ASCII.equalsIgnoringCase(action, "LIST") || ASCII.equalsIgnoringCase(action, "INFO") && isListed() else { return nil }
        default: guard answersPing, frame.argumentCount <= 2, ASCII.equalsIgnoringCase(request.extracting(frame.name), "PING") else { return nil }
        }
        self.kind = kind
        arguments = RequestArguments.all(of: request)
        byteCount = request.count
        guard Self.isValid(arguments.last ?? [], for: kind) else { return nil }
    }
}

extension ConnectionRequest {
    /// Whether later requests need other links, so that earlier ones must be on their way first.
    fileprivate var changesLinks: Bool { kind == .select || kind == .hello || kind == .auth || kind == .reset || kind == .clientNoTouch }

    /// Returns whether a server accepts the last argument. If not, it knows the right words.
    private static func isValid(_ argument: [UInt8], for kind: CommandKind) -> Bool {
        switch kind {
        case .clientReply: ["ON", "OFF", "SKIP"].contains { CommandWord.equals(argument, $0) }
        case .clientNoEvict, .clientNoTouch: ["ON", "OFF"].contains { CommandWord.equals(argument, $0) }
        case .clientSetName: VisibleASCII.isAll(argument.span)
        default: true
        }
    }
}

extension ClusterConnection {
    /// Answers the request about the connection, or waits for what the answer needs.
    func finishConnectionRequest() {
        guard let request = unfinished, !(request.changesLinks && session.isWaiting) else { return }
        if request.kind == .clientTracking {
            if track(request.arguments) { unfinished = nil }
        } else if listens(request) || silences(request) {
            unfinished = nil
        } else if let reply = reply(to: request) {
            unfinished = nil
            session.answer(reply)
            if request.kind == .quit { quit() }
        }
    }

    /// Handles a request about subscriptions. Returns false for any other.
    private func listens(_ request: ConnectionRequest) -> Bool {
        let names = Array(request.arguments.dropFirst())
        switch request.kind {
        case .subscribe: subscriptions.subscribe(.channel, names, place: session.expect(isMessage: true))
        case .psubscribe: subscriptions.subscribe(.pattern, names, place: session.expect(isMessage: true))
        case .ssubscribe: subscriptions.subscribe(.shard, names, place: session.expect(isMessage: true))
        case .unsubscribe: subscriptions.unsubscribe(.channel, names, place: session.expect(isMessage: true))
        case .punsubscribe: subscriptions.unsubscribe(.pattern, names, place: session.expect(isMessage: true))
        case .sunsubscribe: subscriptions.unsubscribe(.shard, names, place: session.expect(isMessage: true))
        case .monitor: subscriptions.monitor(place: session.expect())
        default: return false
        }
        return true
    }

    /// Handles CLIENT REPLY. Returns false for any other request.
    private func silences(_ request: ConnectionRequest) -> Bool {
        guard request.kind == .clientReply else { return false }
        if CommandWord.equals(request.arguments[2], "OFF") {
            session.silence = .all
        } else if CommandWord.equals(request.arguments[2], "SKIP") {
            if session.silence != .all { session.silence = .next }
        } else {
            session.silence = .none
            session.answer(Array("+OK\r\n".utf8))
        }
        return true
    }

    /// Returns nil while a node must be asked.
    private func reply(to request: ConnectionRequest) -> [UInt8]? {
        let arguments = request.arguments
        // The master may have been found to want one while the request waited.
        if let refusal = refusalWithoutPassword(request.kind, arguments) { return refusal }
        switch request.kind {
        case .hello: return greeting(arguments)
        case .auth:
            return login(UpstreamHandshake.Client(user: arguments.count == 3 ? arguments[1] : nil, password: arguments[arguments.count - 1]))
        case .select where server.map.isAcrossPools: return select(arguments[1])
        case .select where arguments[1] != Array("0".utf8):
            let isNumber = Int64(String(decoding: arguments[1], as: UTF8.self)) != nil
            return Array((isNumber ? "-ERR SELECT is not allowed in cluster mode\r\n" : "-ERR value is not an integer or out of range\r\n").utf8)
        case .clientSetName: name = arguments.last ?? []
        case .clientGetName:
            var output: [UInt8] = []
            ReplyWriter.append(name.isEmpty ? .null : .bulkString(name), protocolVersion: session.protocolVersion, to: &output)
            return output
        case .clientNoTouch:
            isNotTouching = CommandWord.equals(arguments[2], "ON")
            if isNotTouching { (usesOwnLinks, leavesTraces) = (true, true) }
        case .clientID: return Array(":\(number)\r\n".utf8)
        case .namesClient, .spending: return replyAboutClients(arguments)
        case .reset:
            (credentials, name, session.protocolVersion, database) = (nil, [], 2, 0)
            (tracking, relay, isNotTouching) = ([], nil, false)
            subscriptions.stop()
            return Array("+RESET\r\n".utf8)
        case .read, .plain:
            let isSubscribed = subscriptionCount > 0 && session.protocolVersion == 2
            guard isSubscribed || arguments.count > 1 else { return Array("+PONG\r\n".utf8) }
            var output = Array((isSubscribed ? "*2\r\n$4\r\npong\r\n" : "").utf8)
            (arguments.count > 1 ? arguments[1] : []).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
            return output
        default: break
        }
        return Array("+OK\r\n".utf8)
    }

    /// Returns the error for a client that has shown no password although the servers want one; nil if it may go on.
    func refusalWithoutPassword(_ kind: CommandKind, _ arguments: @autoclosure () -> [[UInt8]]) -> [UInt8]? {
        guard credentials == nil, anyMaster?.access.isKnownToWantPassword() == true else { return nil }
        switch kind {
        case .auth, .quit, .reset: return nil
        case .hello: return arguments().contains { CommandWord.equals($0, "AUTH") } ? nil : Self.wantsPasswordFirst
        default: return Array("-\(UpstreamPool.wantsPassword)\r\n".utf8)
        }
    }

    private static let wantsPasswordFirst = Array(
        ("-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used "
            + "to authenticate the client and select the RESP protocol version at the same time\r\n").utf8)

    /// Returns nil while the first pool has to be asked whether it has the database.
    private func select(_ argument: [UInt8]) -> [UInt8]? {
        guard let wanted = Int(String(decoding: argument, as: UTF8.self)) else {
            return Array("-ERR value is not an integer or out of range\r\n".utf8)
        }
        guard (0..<1 << 20).contains(wanted) else { return Array("-ERR DB index is out of range\r\n".utf8) }
        guard let master = anyMaster, var state = state(at: master) else { return nil }
        state.database = wanted
        switch master.sharedLinks.link(carrying: state, slot: Int(owner.slot)) {
        case .ready:
            if database != wanted {
                database = wanted
                stateChanged(by: CommandWriter.encode("SELECT", String(wanted)))
            }
            return Array("+OK\r\n".utf8)
        case .refused(let text): return Array("-\(text)\r\n".utf8)
        case .accessChanged: return Array("-\(UpstreamPool.wantsPassword)\r\n".utf8)
        case .waiting, .exhausted:
            master.addWaiter(self)
            return nil
        }
    }

    var anyMaster: UpstreamPool? {
        let masters = server.map.masters.filter { context.pools.indices.contains($0) }.map { context.pools[$0] }
        // Only the first of several pools speaks for all.
        if server.map.isAcrossPools { return masters.first }
        return masters.first(where: \.isServing) ?? masters.first
    }

    private func greeting(_ arguments: [[UInt8]]) -> [UInt8]? {
        if let version = arguments.dropFirst().first, version != Array("2".utf8), version != Array("3".utf8) {
            return Array("-NOPROTO unsupported protocol version\r\n".utf8)
        }
        let version = arguments.count > 1 && arguments[1] == Array("3".utf8) ? 3 : 2
        var options = arguments.dropFirst(2)
        var client: UpstreamHandshake.Client?
        while let option = options.popFirst() {
            if CommandWord.equals(option, "AUTH"), let user = options.popFirst(), let password = options.popFirst() {
                client = UpstreamHandshake.Client(user: user, password: password)
            } else if CommandWord.equals(option, "SETNAME"), let name = options.popFirst() {
                guard VisibleASCII.isAll(name.span) else { return LocalReply.invalidName }
                self.name = name
            } else {
                return Array("-ERR Syntax error in HELLO\r\n".utf8)
            }
        }
        // The request is handled again whenever a node has answered. Only the last login counts, so this comes to an end.
        if let client, credentials?.user != client.user || credentials?.password != client.password {
            guard let reply = login(client) else { return nil }
            guard reply.first == UInt8(ascii: "+") else { return reply }
        }
        guard let master = anyMaster else { return nil }
        guard let facts = master.greetings.told(protocolVersion: 2) ?? master.greetings.told(protocolVersion: 3) else {
            // Each new link asks for them. Without a password, the next attempt tells the client.
            if case .ready = master.sharedLinks.link(carrying: SessionState(identity: state(at: master)?.identity ?? 0), slot: 0) {
                return Array("-ERR unknown command 'HELLO'\r\n".utf8)
            }
            master.addWaiter(self)
            return nil
        }
        if session.protocolVersion != version {
            session.protocolVersion = version
            stateChanged(by: CommandWriter.encode("HELLO", String(version)))
        }
        return GreetingReply.make(ClusterFacts.asOneServer(facts), protocolVersion: version, clientID: Int64(number))
    }

    /// Lets a master answer a login, on a link that nobody uses afterwards.
    private func login(_ client: UpstreamHandshake.Client) -> [UInt8]? {
        if let answer {
            self.answer = nil
            if case .error = answer {} else { credentials = client }
            var output: [UInt8] = []
            ReplyWriter.append(answer, protocolVersion: 2, to: &output)
            return output
        }
        // The pools of the nodes have their own, which can change while this connection stays.
        if pool.isOwn(client) {
            credentials = nil
            return Array("+OK\r\n".utf8)
        }
        guard !isAsking, let master = anyMaster else { return nil }
        let state = SessionState(identity: master.access.isKnownToWantPassword() ? SessionState.unauthenticated : 0)
        ask(master, [Array("AUTH".utf8)] + (client.user.map { [$0] } ?? []) + [client.password], carrying: state) { [weak self] answered in
            answered?.link.discard()
            self?.answered(answered?.answer)
        }
        return nil
    }

    /// Asks `master` on a link for that alone, or waits for one. `done` gets nil if the link is lost, and must lead to ``answered(_:)``.
    func ask(
        _ master: UpstreamPool, _ arguments: [[UInt8]], carrying state: SessionState,
        done: @escaping ((link: UpstreamLink, answer: ReplyValue)?) -> Void
    ) {
        var encoded: [UInt8] = []
        CommandWriter.append(arguments, to: &encoded)
        let question = ServerQuestion(encoded, done: done)
        guard let link = master.link(carrying: state, for: question) else { return master.addWaiter(self) }
        isAsking = true
        if link.isReady { question.linkBecameReady(link) }
    }

    /// Continues with the unfinished request. Without an answer, its question is asked again.
    func answered(_ answer: ReplyValue?) {
        (isAsking, self.answer) = (false, answer)
        proceed()
    }
}

/// What a node says about itself, without the cluster around it.
private enum ClusterFacts {
    static func asOneServer(_ facts: ReplyValue) -> ReplyValue {
        var pairs = facts.elements ?? []
        for index in stride(from: 0, to: pairs.count - 1, by: 2) {
            switch pairs[index].text {
            case "mode": pairs[index + 1] = .bulkString(Array("standalone".utf8))
            case "role": pairs[index + 1] = .bulkString(Array("master".utf8))
            default: break
            }
        }
        return .map(pairs)
    }
}
