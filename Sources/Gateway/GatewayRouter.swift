import Bytes
import HTTP1
import RESP
import Rendering

/// What to do with a request.
///
/// Rare cases are indirect, so that the usual plan takes one word.
public enum GatewayPlan {
    /// Respond at once, without Redis.
    indirect case respond(GatewayAnswer, ResponseFraming)
    /// Run the parsed command and present its reply with ``GatewayResponse``.
    case run
    /// Present this reply to the parsed command, as if Redis had sent it.
    case reply([UInt8])
    /// Run several commands and combine their replies into one response.
    indirect case batch(GatewayBatch)
    indirect case upgrade(WebSocketStart)
    /// Report whether there is a master, or only that the server is running.
    indirect case health(HealthQuestion, ResponseFraming)
}

/// Turns HTTP requests into commands, in Webdis's grammar.
///
/// | method | command |
/// |---|---|
/// | GET, HEAD | the path: `/SET/key/value`, `/7/GET/key.txt` |
/// | PUT | the path, with the body as the last argument |
/// | POST to `/`, `/redis` or `/api/redis` | the body, written like a path |
/// | POST | the path, with the body, if any, as the last argument; in Webdis's dialect the body alone, and the path is ignored |
/// | OPTIONS | none |
public struct GatewayRouter {
    private let rules: GatewayRules
    /// The client's address; nil over a Unix socket.
    private let peer: IPAddress?
    /// For a POST.
    private var isBodyCommand = false

    public init(_ rules: GatewayRules, peer: IPAddress?) {
        self.rules = rules
        self.peer = peer
    }

    /// Returns the plan for a request: its head, the bytes of the head, and the complete body. A command is parsed into
    /// `command`.
    public func plan(_ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, into command: inout GatewayCommand) -> GatewayPlan {
        let plan = decide(head, in: bytes, body: body, into: &command)
        return namingRefusedClient(plan, head, in: bytes)
    }

    @inline(always) private func namingRefusedClient(_ plan: consuming GatewayPlan, _ head: RequestHead, in bytes: Span<UInt8>) -> GatewayPlan {
        guard case .respond(let answer, let framing) = plan else { return plan }
        return .respond(answer.naming(head, in: bytes, peer: peer, rules), framing)
    }

    private func decide(_ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, into command: inout GatewayCommand) -> GatewayPlan {
        let framing = ResponseFraming(head, in: bytes, rules)
        command.reset()
        command.presentation.framing = framing
        command.database = rules.database
        if rules.hasWebSockets, let plan = WebSocketStart.plan(head, in: bytes, peer: peer, rules) { return plan }
        if !rules.isWebdis, head.method == .post || head.authorization != nil || rules.asksForToken {
            if let plan = UpstashDialect.plan(head, in: bytes, body: body, peer: peer, rules, framing, into: &command) {
                guard case .run = plan, !command.presentation.isUpstash else { return plan }
                return planFile(head, in: bytes, into: &command)
            }
        }
        guard head.method != .post else { return planPost(head, in: bytes, body: body, framing, into: &command) }
        return planCommand(head, in: bytes, body: body, framing, into: &command)
    }

    /// Presents a read with a token as our own dialect does; see ``FileParameters``.
    @inline(never) private func planFile(_ head: RequestHead, in bytes: Span<UInt8>, into command: inout GatewayCommand) -> GatewayPlan {
        let target: Span<UInt8> = bytes.extracting(head.target)
        defer {
            if command.presentation.options?.values.contentType == nil {
                command.presentation.format = .plainText
                command.presentation.setOption(\.contentType, Array("application/octet-stream".utf8))
            }
        }
        do {
            try present(&command, query: RequestTarget(target)?.query ?? 0..<0, of: target, head, in: bytes)
        } catch let answer {
            return .respond(answer, command.presentation.framing)
        }
        return .run
    }

    @inline(never) private func planPost(
        _ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, _ framing: ResponseFraming, into command: inout GatewayCommand
    ) -> GatewayPlan {
        let target: Span<UInt8> = bytes.extracting(head.target)
        let path: Span<UInt8> = target.extracting(RequestTarget(target)?.path ?? 0..<0)
        var router: GatewayRouter = self
        router.isBodyCommand = rules.isWebdis || PostedCommand.isExpected(at: path)
        return router.planCommand(head, in: bytes, body: body, framing, into: &command)
    }

    @inline(always) private func planCommand(
        _ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, _ framing: ResponseFraming, into command: inout GatewayCommand
    ) -> GatewayPlan {
        do {
            try read(head, in: bytes, body: body, into: &command)
        } catch let answer {
            return .respond(answer, answer.endsConnection(rules) ? framing.closing : framing)
        }
        command.presentation.framing.noteCodings(head, in: bytes, rules)
        return .run
    }

    @inline(__always) private func read(
        _ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, into command: inout GatewayCommand
    ) throws(GatewayAnswer) {
        switch head.method {
        case .get, .post, .put: break
        // Webdis does not support HEAD.
        case .head: if rules.isWebdis { throw .methodNotAllowed }
        case .options: throw .options
        case .delete: throw .methodNotAllowed
        case .patch: throw rules.isWebdis ? .unknownMethod : .methodNotAllowed
        case .other: throw Self.isKnown(bytes.extracting(head.methodName)) ? .methodNotAllowed : .unknownMethod
        }
        let targetBytes = bytes.extracting(head.target)
        guard let target = RequestTarget(targetBytes) else {
            throw GatewayAnswer(status: 400, message: "the request target is neither a path nor a URL of this server")
        }
        let path = targetBytes.extracting(target.path)
        if rules.isWebdis, head.method == .get, path.spells("/crossdomain.xml") { throw .crossDomainPolicy }
        if !rules.isWebdis, head.method == .get || head.method == .head, BrowserFile.isNamed(path) { throw .noFile }
        if !rules.defaultRoot.isEmpty, head.method != .post, BasePath.isRoot(path, rules) {
            try readDefaultRoot(head, in: bytes, body: body, into: &command)
        } else {
            try readPath(path, query: targetBytes.extracting(target.query), head, in: bytes, body: body, into: &command)
        }
        try present(&command, query: target.query, of: targetBytes, head, in: bytes)
    }

    /// Applies what the query and the fields say about the answer.
    @inline(always) private func present(
        _ command: inout GatewayCommand, query: Range<Int>, of targetBytes: Span<UInt8>, _ head: RequestHead, in bytes: Span<UInt8>
    ) throws(GatewayAnswer) {
        if let value = head.ifNoneMatch { command.presentation.setOption(\.ifNoneMatch, [UInt8](bytes.extracting(value))) }
        if head.hasPrecondition || head.ifNoneMatch != nil, !rules.isWebdis { try Preconditions.apply(of: head, in: bytes, to: &command) }
        if command.presentation.format == .html || command.presentation.format == .xhtml { notePage(&command, head) }
        if !query.isEmpty {
            let parameters = QueryParameters(query, in: targetBytes)
            if parameters.type != nil { notePage(&command, head) }
            let isPageAllowed = rules.allowsJSONP && !rules.doubtsPage(of: head, in: bytes)
            let allowsJSONP = isPageAllowed || (parameters.callback != nil && !head.isFromBrowser(in: bytes))
            if let answer = show(parameters, in: targetBytes, allowsJSONP: allowsJSONP, into: &command) { throw answer }
        }
        if !rules.isWebdis, head.range != nil || rules.hasCacheTTL {
            PrefacedCommand.prepare(&command, head, in: bytes, rules) { mayRun($0, head, in: bytes) }
        }
    }

    @inline(never) private func readDefaultRoot(_ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, into command: inout GatewayCommand)
        throws(GatewayAnswer)
    {
        let root = rules.defaultRoot
        try readPath(root.span, query: Span(), head, in: bytes, body: body, into: &command)
    }

    @inline(always) private func readPath(
        _ path: Span<UInt8>, query: Span<UInt8>, _ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, into command: inout GatewayCommand
    ) throws(GatewayAnswer) {
        switch head.method {
        // A question mark ends the path in the body too. Of the text after it, only the options of SET count.
        case .post where isBodyCommand:
            let end = ByteSearch.firstIndex(of: UInt8(ascii: "?"), in: body) ?? body.count
            try CommandPath.read(body.extracting(first: end), body: nil, plusIsSpace: rules.isWebdis, into: &command)
            if end < body.count { try QueryOptions(body.extracting((end + 1)..<body.count)).apply(to: &command, isWebdis: rules.isWebdis) }
        case .post: try CommandPath.read(path, body: body.count > 0 && !Self.isSubscription(path) ? body : nil, into: &command)
        // Without a declared body there is nothing to store; a declared empty body is the empty string.
        case .put: try CommandPath.read(path, body: head.declaresBody ? body : nil, plusIsSpace: rules.isWebdis, into: &command)
        default: try CommandPath.read(path, body: nil, plusIsSpace: rules.isWebdis, into: &command)
        }
        if query.count > 0 { try QueryOptions(query).apply(to: &command, isWebdis: rules.isWebdis) }
        if let answer = refusal(of: &command, head, in: bytes) { throw answer }
        if command.presentation.format != .json, !rules.isWebdis, writesWithoutEnding(command, of: path) { throw .endingOfWrite }
        if command.argumentCount > 1, let subscription = SubscriptionCommand(command.arguments.span.extracting(command.name)),
            subscription.isSubscribe
        {
            guard head.method != .head else { throw .methodNotAllowed }
            command.kind = .subscription(isPattern: subscription.isPattern)
            if !rules.isWebdis { command.acceptsEvents = StreamFollower.takesEvents(head, in: bytes) }
            if command.acceptsEvents, let value = head.field("last-event-id", in: bytes) { command.lastEventID = [UInt8](bytes.extracting(value)) }
        }
        if command.name.count == 5, !rules.isWebdis, let follower = StreamFollower.of(command, head, in: bytes) {
            command.kind = .following(follower)
            command.acceptsEvents = true
        }
        if command.acceptsEvents { command.presentation.framing.isEventSource = EventStream.isOfBrowser(head, in: bytes) }
        if command.mayLast { command.sender = CommandSender(GatewayClient(head, in: bytes, peer: peer, rules, keepsLogin: true)) }
    }

    @inline(never) private func notePage(_ command: inout GatewayCommand, _ head: RequestHead) {
        guard !rules.isWebdis else { return }
        command.presentation.setOption(\.page, head.hasFetchMetadata ? .withLinkedFiles : .selfContained)
    }

    /// Returns whether a write has lost an ending such as `.css`, so that `app.css` and `app.js` would be one key.
    @inline(never) private func writesWithoutEnding(_ command: GatewayCommand, of path: Span<UInt8>) -> Bool {
        let endsInArgument: Bool = isBodyCommand || path.count > 1 && ByteSearch.firstIndex(of: UInt8(ascii: "/"), in: path, from: 1) != nil
        guard command.presentation.format.isOnlyContentType, endsInArgument, command.firstArgument != nil else { return false }
        return !command.onlyReads && SubscriptionCommand(command.arguments.span.extracting(command.name)) == nil && !Self.endsInNumber(command, path)
    }

    /// Returns whether the path ends in the timeout of a pop, or in a script's number of keys. An ending cannot belong to those.
    private static func endsInNumber(_ command: GatewayCommand, _ path: Span<UInt8>) -> Bool {
        let name: Span<UInt8> = command.arguments.span.extracting(command.name)
        let isScript: Bool = ASCII.beginsIgnoringCase(name, with: "eval") || ASCII.beginsIgnoringCase(name, with: "fcall")
        let hasNumberLast: Bool =
            isScript ? command.argumentCount == 3 : CommandTable.standard.traits(of: name, second: Span()).flags.contains(.blocking)
        let start: Int = (path.indices.last { path[$0] == UInt8(ascii: "/") } ?? 0) + 1
        return hasNumberLast && start < path.count && ASCII.isDigit(path[start])
    }

    /// Returns whether a path names SUBSCRIBE or PSUBSCRIBE. Some clients send a meaningless body with them.
    private static func isSubscription(_ path: Span<UInt8>) -> Bool {
        ASCII.beginsIgnoringCase(path, with: "/subscribe/") || ASCII.beginsIgnoringCase(path, with: "/psubscribe/")
    }

    /// Returns why the command may not run for this client; nil if it may. In that case its Redis user is set.
    @inline(__always) private func refusal(of command: inout GatewayCommand, _ head: RequestHead, in bytes: Span<UInt8>) -> GatewayAnswer? {
        guard !rules.isOpen || head.hidesPage || head.isForElement else {
            return CommandGate.refusalOfAnybody(command.arguments.span, name: command.name, firstArgument: command.firstArgument, rules)
        }
        return refusalByRules(of: &command, head, in: bytes)
    }

    @inline(never) private func refusalByRules(of command: inout GatewayCommand, _ head: RequestHead, in bytes: Span<UInt8>) -> GatewayAnswer? {
        let gate = CommandGate(GatewayClient(head, in: bytes, peer: peer, rules), rules)
        let answer = gate.refusal(command.arguments.span, name: command.name, firstArgument: command.firstArgument, database: command.database)
        if let answer { return answer }
        if let user = gate.redisUser { command.presentation.setOption(\.redisUser, user) }
        return nil
    }

    /// Returns whether the client may run an additional command that one of its own requires.
    private func mayRun(_ command: GatewayCommand, _ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        var command = command
        return refusal(of: &command, head, in: bytes) == nil
    }

    @inline(never) private func show(
        _ parameters: QueryParameters, in target: Span<UInt8>, allowsJSONP: Bool, into command: inout GatewayCommand
    ) -> GatewayAnswer? {
        if let type = parameters.type {
            // For other types than those of lines, the elements are the parts of a file.
            let name: [UInt8] = QueryText.decoded(target.extracting(type)).map(ASCII.lowercased)
            let hasLines: Bool =
                command.presentation.format == .plainText || name.starts(with: "text/plain".utf8) || name.starts(with: "text/csv".utf8)
            command.presentation.format = hasLines ? .plainText : .binary
            command.presentation.setOption(
                \.contentType, rules.isWebdis ? [UInt8](target.extracting(type)) : QueryText.mediaType(target.extracting(type)))
        }
        if let separator = parameters.separator { command.presentation.setOption(\.separator, text(separator, of: target)) }
        if let filename = parameters.filename { command.presentation.setOption(\.filename, text(filename, of: target)) }
        if parameters.isBase64, !rules.isWebdis { command.presentation.setOption(\.isBase64, true) }
        if let callback = parameters.callback, command.presentation.format.renderer == .json {
            // Plain JSON instead of a call to the page's function would fail without any explanation.
            guard allowsJSONP else { return GatewayAnswer(status: 400, message: "JSONP is off for this page; see http.jsonp and http.cors_origins") }
            let callback = text(callback, of: target)
            guard CallbackName.isValid(callback.span, allowsEscapes: rules.isWebdis) else {
                return GatewayAnswer(status: 400, message: "the JSONP callback is not a JavaScript name")
            }
            command.presentation.setOption(\.callback, callback)
        }
        return nil
    }

    /// Returns the value of a parameter. Webdis does not decode it.
    private func text(_ range: Range<Int>, of target: Span<UInt8>) -> [UInt8] {
        rules.isWebdis ? [UInt8](target.extracting(range)) : QueryText.decoded(target.extracting(range))
    }

    /// Returns whether the method is registered or known to Webdis. Other methods get a 501 (RFC 9110, section 15.6.2).
    @inline(never) private static func isKnown(_ method: Span<UInt8>) -> Bool { otherMethods.contains { method.spells($0) } }

    private static let otherMethods: [StaticString] = [
        "COPY", "LOCK", "MOVE", "TRACE", "MKCOL", "MERGE", "UNLOCK", "REPORT", "NOTIFY", "CONNECT", "PROPFIND", "CHECKOUT", "M-SEARCH", "PROPPATCH",
        "SUBSCRIBE", "MKACTIVITY", "UNSUBSCRIBE",
    ]
}
