import Bytes
import HTTP1
import RESP
import Rendering

/// Upstash's REST dialect, served on the same port as our own.
///
/// | request | meaning |
/// |---|---|
/// | `POST /` with a JSON array, of any content type | one command |
/// | `POST /pipeline` with an array of arrays | several commands in order, each with its own result |
/// | `POST /multi-exec` with an array of arrays | the same as one transaction |
/// | `/set/key/value?EX=100` with a Bearer token | one command, from the path, the body and the query, in this order |
/// | `/get/key?type=image/png` with a token | the plain value; see ``FileParameters`` |
/// | `ACL RESTTOKEN user password` | returns the token for the gateway's user and password |
/// | `/subscribe/channel`, `/psubscribe/pattern` with a Bearer token | Server-Sent Events |
/// | `GET /xread/streams/…` with a token, if the client accepts them | Server-Sent Events, as in our own dialect |
///
/// Source: https://upstash.com/docs/redis/features/restapi
struct UpstashDialect {
    private let head: RequestHead
    private let rules: GatewayRules
    private let gate: CommandGate
    private let client: GatewayClient
    private let look: UpstashRules
    private let framing: ResponseFraming
    private let syncToken: [UInt8]?
    private let database: Int

    /// Ours are shorter.
    private static let syncTokenBytesMax = 64

    private enum Form { case command, path, pipeline, transaction }

    /// Returns the plan for a request in this dialect; nil if it is in the other one.
    static func plan(
        _ head: RequestHead, in bytes: Span<UInt8>, body: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules, _ framing: ResponseFraming,
        into command: inout GatewayCommand
    ) -> GatewayPlan? {
        let targetBytes = bytes.extracting(head.target)
        guard head.method != .options, let target = RequestTarget(targetBytes) else { return nil }
        let token = BearerToken.place(head, in: bytes)
        let path = path(targetBytes, target)
        guard let form = form(head, path: targetBytes.extracting(path), body: body, bytes, hasToken: token != nil, rules) else { return nil }
        let query = targetBytes.extracting(target.query)
        let dialect = UpstashDialect(head, bytes, query: query, GatewayClient(head, in: bytes, peer: peer, rules, keepsLogin: true), rules, framing)
        return dialect.plan(form, bytes, path: targetBytes.extracting(path), query: query, body, into: &command)
    }

    /// Returns the path without a doubled first slash, which an SDK makes of a URL that ends with one.
    private static func path(_ target: Span<UInt8>, _ parts: RequestTarget) -> Range<Int> {
        target.extracting(parts.path).begins(with: "//") ? parts.path.dropFirst() : parts.path
    }

    private static func form(_ head: RequestHead, path: Span<UInt8>, body: Span<UInt8>, _ bytes: Span<UInt8>, hasToken: Bool, _ rules: GatewayRules)
        -> Form?
    {
        guard head.method == .post, let form = formOfJSON(head, path: path, body: body, bytes, rules) else { return hasToken ? .path : nil }
        // Without a token, the body may also be a command that is written like a path.
        return hasToken || form != .command || firstByte(body) == UInt8(ascii: "[") || !PostedCommand.isSpelled(by: body) ? form : nil
    }

    /// Errors of these requests are in this dialect too.
    private static func formOfJSON(_ head: RequestHead, path: Span<UInt8>, body: Span<UInt8>, _ bytes: Span<UInt8>, _ rules: GatewayRules) -> Form? {
        if let form = formOfBatch(path) { return form }
        guard BasePath.isRoot(path, rules) else { return nil }
        return isJSON(head, bytes) || firstByte(body) == UInt8(ascii: "[") ? .command : nil
    }

    private static func formOfBatch(_ path: Span<UInt8>) -> Form? {
        if path.spells("/pipeline") || path.spells("/pipeline/") { return .pipeline }
        return path.spells("/multi-exec") || path.spells("/multi-exec/") ? .transaction : nil
    }

    /// Returns whether errors of a request should be in this dialect, judging by its head.
    static func isSpoken(_ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) -> Bool {
        guard !rules.isWebdis else { return false }
        if BearerToken.place(head, in: bytes) != nil || (rules.asksForToken && rules.credentials == nil) { return true }
        let target = bytes.extracting(head.target)
        guard head.method == .post, let parts = RequestTarget(target) else { return false }
        let path = target.extracting(Self.path(target, parts))
        return formOfBatch(path) != nil || (BasePath.isRoot(path, rules) && isJSON(head, bytes))
    }

    private static func isJSON(_ head: RequestHead, _ bytes: Span<UInt8>) -> Bool {
        ASCII.beginsIgnoringCase(bytes.extracting(head.field("content-type", in: bytes) ?? 0..<0), with: "application/json")
    }

    private static func firstByte(_ body: Span<UInt8>) -> UInt8? {
        let start = body.begins(with: "\u{FEFF}") ? "\u{FEFF}".utf8.count : 0
        for index in start..<body.count where body[index] > 0x20 { return body[index] }
        return nil
    }

    private init(
        _ head: RequestHead, _ bytes: Span<UInt8>, query: Span<UInt8>, _ client: GatewayClient, _ rules: GatewayRules, _ framing: ResponseFraming
    ) {
        self.head = head
        self.rules = rules
        self.client = client
        gate = CommandGate(client, rules)
        database = gate.database
        look = UpstashRules(
            isBase64: bytes.extracting(head.field("upstash-encoding", in: bytes) ?? 0..<0).spells("base64")
                || QueryParameters(0..<query.count, in: query).isBase64,
            isRESP2: bytes.extracting(head.field("upstash-response-format", in: bytes) ?? 0..<0).spells("resp2"))
        syncToken = head.field("upstash-sync-token", in: bytes).flatMap { value in
            (1...Self.syncTokenBytesMax).contains(value.count) ? [UInt8](bytes.extracting(value)) : nil
        }
        var framing = framing
        framing.isUpstash = true
        framing.noteCodings(head, in: bytes, rules)
        self.framing = framing
    }

    private func refuse(_ answer: GatewayAnswer) -> GatewayPlan { .respond(answer, framing) }

    private var presentation: ReplyPresentation {
        var shown = ReplyPresentation()
        shown.framing = framing
        shown.setOption(\.upstash, look)
        if let syncToken { shown.setOption(\.syncToken, syncToken) }
        if let user = gate.redisUser { shown.setOption(\.redisUser, user) }
        return shown
    }

    private func plan(
        _ form: Form, _ bytes: Span<UInt8>, path: Span<UInt8>, query: Span<UInt8>, _ body: Span<UInt8>, into command: inout GatewayCommand
    ) -> GatewayPlan {
        if form != .path, QueryOptions(query).hasExpiry { return refuse(.strayExpiry) }
        switch form {
        case .command:
            return single(body, into: &command)
        case .path:
            guard head.method == .get || head.method == .post || head.method == .head || head.method == .put else { return refuse(.methodNotAllowed) }
            return inPath(bytes, path, query, body, into: &command)
        case .pipeline, .transaction:
            return batch(body, isTransaction: form == .transaction)
        }
    }

    private var commandRules: JSONCommandRules {
        JSONCommandRules(
            argumentCountMax: CommandPath.argumentCountMax, commandCountMax: rules.batchCommandsMax, acceptsNull: true, acceptsNested: true,
            replacesHalfSurrogates: true)
    }

    // MARK: Single commands

    private func single(_ body: Span<UInt8>, into command: inout GatewayCommand) -> GatewayPlan {
        do throws(JSONProblem) {
            let read = try JSONReader.appendCommand(body, rules: commandRules, to: &command.arguments)
            guard !read.hasNull else { return refuse(.nullArgument) }
            command.name = read.name
            command.firstArgument = read.firstArgument
            command.argumentCount = read.argumentCount
            command.database = database
        } catch { return refuse(GatewayAnswer(status: 400, message: error.reason)) }
        return run(&command)
    }

    private func run(_ command: inout GatewayCommand) -> GatewayPlan {
        command.presentation = presentation
        if let answer = refusal(command) { return refuse(answer) }
        if command.mayLast { command.sender = CommandSender(client) }
        if command.argumentCount == 4, let plan = restToken(command.arguments.span) { return plan }
        if let arguments = UpstashCommand.translated(
            command.arguments.span, name: command.name, firstArgument: command.firstArgument, sha1: rules.sha1)
        {
            command = GatewayCommand(again: CommandWriter.encode(arguments), database: command.database, command.presentation, sender: command.sender)
        }
        return .run
    }

    /// Returns the plan for `ACL RESTTOKEN user password`; nil for any other command.
    private func restToken(_ request: Span<UInt8>) -> GatewayPlan? {
        let arguments = RequestArguments.all(of: request)
        guard arguments.count == 4, ASCII.equalsIgnoringCase(arguments[0], "ACL"), ASCII.equalsIgnoringCase(arguments[1], "RESTTOKEN") else {
            return nil
        }
        let (user, password) = (arguments[2], arguments[3])
        guard let token = BearerToken.token(user: user.span, password: password.span, rules) else {
            // Treat it like any other wrong password.
            return refuse(.wrongPassword.naming(user))
        }
        return .reply(Array("$\(token.count)\r\n".utf8) + token + Array("\r\n".utf8))
    }

    private func refusal(_ command: borrowing GatewayCommand) -> GatewayAnswer? {
        let request = command.arguments.span
        return gate.refusal(
            request, name: command.name, firstArgument: command.firstArgument, database: command.database, offersStreams: command.kind == .monitoring)
    }

    // MARK: Commands in the path

    private func inPath(_ bytes: Span<UInt8>, _ path: Span<UInt8>, _ query: Span<UInt8>, _ body: Span<UInt8>, into command: inout GatewayCommand)
        -> GatewayPlan
    {
        var arguments: [[UInt8]] = []
        let segments: Span<UInt8> = path.extracting(droppingFirst: path.begins(with: "/") ? 1 : 0)
        segments.forEachPart(separatedBy: UInt8(ascii: "/")) { arguments.append(PercentDecoding.bytes(of: $0)) }
        guard arguments.first?.isEmpty == false else {
            return refuse(GatewayAnswer(status: 400, message: "the request names no command; try /SET/hello/world, then /GET/hello"))
        }
        let name = arguments[0]
        guard !QueryOptions(query).isMistakenForData(by: name.span) else { return refuse(.strayExpiry) }
        let subscription = SubscriptionCommand(name.span)
        // A POST without a body arrives with an empty one from fetch(), so only PUT can store an empty value. @upstash/redis
        // sends a meaningless body with subscriptions.
        if head.method == .post && body.count > 0 || head.method == .put && head.declaresBody, subscription == nil,
            !ASCII.equalsIgnoringCase(name.span, "MONITOR")
        {
            arguments.append([UInt8](body))
        }
        let countBeforeQuery: Int = arguments.count
        let second: [UInt8] = arguments.count > 1 ? arguments[1] : []
        let asksForFile: Bool = FileParameters.areIn(query, ofCommand: name.span, second.span, argumentCount: countBeforeQuery)
        query.forEachPart(separatedBy: UInt8(ascii: "&")) { part in
            guard !asksForFile || !FileParameters.include(part) else { return }
            guard part.count > 0, !part.begins(with: "_token="), !part.spells("encoding=base64") else { return }
            let equals = ByteSearch.firstIndex(of: UInt8(ascii: "="), in: part) ?? part.count
            arguments.append(PercentDecoding.bytes(of: part.extracting(0..<equals)))
            if equals + 1 < part.count { arguments.append(PercentDecoding.bytes(of: part.extracting(droppingFirst: equals + 1))) }
        }
        // The query may bring the key and the value too.
        let countBeforeOptions: Int = countBeforeQuery + arguments[countBeforeQuery...].prefix { !QueryOptions.isOption($0.span) }.count
        guard !QueryOptions(query).wouldBeValue(of: name.span, argumentCount: countBeforeOptions) else { return refuse(.optionInPlaceOfValue) }
        guard arguments.count <= CommandPath.argumentCountMax else {
            return refuse(GatewayAnswer(status: 413, message: "the command has too many arguments"))
        }
        command = GatewayCommand(again: CommandWriter.encode(arguments), database: database, presentation)
        if let subscription, subscription.isSubscribe, arguments.count > 1 {
            command.kind = .subscription(isPattern: subscription.isPattern)
            if let value = head.field("last-event-id", in: bytes) { command.lastEventID = [UInt8](bytes.extracting(value)) }
        }
        if arguments.count == 1, ASCII.equalsIgnoringCase(name.span, "MONITOR") { command.kind = .monitoring }
        if let follower = StreamFollower.of(command, head, in: bytes) { command.kind = .following(follower) }
        command.acceptsEvents = command.kind != .single
        let plan: GatewayPlan = run(&command)
        command.presentation.framing.isEventSource = command.acceptsEvents && EventStream.isOfBrowser(head, in: bytes)
        if asksForFile, case .single = command.kind {
            command.presentation.setOption(\.upstash, nil)
            command.presentation.setName(name.span)
            command.presentation.format = .binary
        }
        return plan
    }

    // MARK: Batches

    private func batch(_ body: Span<UInt8>, isTransaction: Bool) -> GatewayPlan {
        var written = isTransaction ? CommandWriter.encode("MULTI") : []
        let first = written.count
        let read: [JSONCommand]
        do throws(JSONProblem) { read = try JSONReader.appendCommands(body, rules: commandRules, to: &written) } catch {
            return refuse(GatewayAnswer(status: 400, message: error.reason))
        }
        guard !read.isEmpty else { return refuse(GatewayAnswer(status: 400, message: "there are no commands")) }
        let answer = BatchAnswer(count: read.count, presentation, look, isTransaction: isTransaction, bytesMax: rules.replyBytesMax)
        var refusals: [Int: GatewayAnswer] = [:]
        var translations: [Int: [[UInt8]]] = [:]
        // All commands share this presentation, so its options are stored once.
        var shown = presentation
        shown.belong(to: answer)
        for (index, one) in read.enumerated() {
            if isTransaction, WithheldCommand.leavesTransaction(written.span.extracting(one.name)) { return refuse(WithheldCommand.notInTransaction) }
            let request: Span<UInt8> = written.span.extracting(one.bytes)
            let name: Range<Int> = one.place(of: one.name)
            let second: Range<Int>? = one.firstArgument.map(one.place)
            guard let refusal = one.hasNull ? .nullArgument : gate.refusal(request, name: name, firstArgument: second, database: database) else {
                if let arguments = UpstashCommand.translated(request, name: name, firstArgument: second, sha1: rules.sha1) {
                    translations[index] = arguments
                }
                continue
            }
            // A transaction runs completely or not at all.
            if isTransaction { return refuse(refusal) }
            refusals[index] = refusal.naming(client)
        }
        var ends = read.map(\.bytes.upperBound)
        if !translations.isEmpty { (written, ends) = Self.translate(written, first: first, ends, translations) }
        if isTransaction { CommandWriter.append("EXEC", to: &written) }
        return .batch(GatewayBatch(written, first: first, ends: ends, refusals: refusals, database: database, shown, answer, CommandSender(client)))
    }

    /// Returns the encoded commands with the translated ones replaced, and the end of each.
    private static func translate(_ written: [UInt8], first: Int, _ ends: [Int], _ translations: [Int: [[UInt8]]]) -> (written: [UInt8], ends: [Int])
    {
        var output = Array(written[..<first])
        var newEnds: [Int] = []
        var start = first
        for (index, end) in ends.enumerated() {
            if let arguments = translations[index] { CommandWriter.append(arguments, to: &output) } else { output += written[start..<end] }
            newEnds.append(output.count)
            start = end
        }
        return (output, newEnds)
    }
}
