import Bytes
import HTTP1

/// Reads the requests of one connection, one after another: head, credentials, body, plan. Pure.
///
///     head ──no body──▶ plan ──▶ head
///     head ──body──▶ body ──complete──▶ plan ──▶ head
///     anything malformed, or refused before its body is read ──▶ plan (a response that closes) ──▶ over
///
/// A request that arrives whole is parsed in place. Only a partial request is stored, so an idle connection takes one word here.
public struct HTTPIntake {
    public enum Step {
        /// Pass the remaining bytes again, with more at the end.
        case needInput
        /// A body follows. `expectsContinue` tells whether the client waits for `100 Continue` before sending it.
        case bodyBegins(expectsContinue: Bool)
        case plan(GatewayPlan)
        /// The request names another service, whose rules must be passed to read it; nil for the one that no name leads to.
        case elsewhere(service: Int?)
        /// A request that is too large to be planned on this thread. Nothing is read until ``took(_:_:)``.
        indirect case large(LargeRequest)
    }

    /// A request that was read in part.
    private final class Partial {
        var parser: RequestHeadParser
        /// A head that needs no parsing, until it is read.
        var given: AssembledHead?
        /// Set once the head is complete.
        var reading: Reading?
        /// The share of a large head while its body arrives.
        var heldHead: HeldShare?
        var body = GrowingBytes()
        /// The body counts towards the memory of incomplete requests.
        private var held = HeldBytes(isUnfinished: true)

        init(_ parser: RequestHeadParser) { self.parser = parser }

        func decode(_ bytes: Span<UInt8>) -> BodyDecoder.Progress? {
            defer { held.change(to: body.count) }
            return reading?.decoder.decode(bytes, into: &body)
        }
    }

    private struct Reading {
        var head: RequestHead
        var headBytes: [UInt8]
        var decoder: BodyDecoder
        var sender: FieldMemo.Sender

        func framing(_ rules: GatewayRules) -> ResponseFraming { .ofRefusal(head, in: headBytes.span, rules) }
    }

    private var partial: Partial?
    private var state = State.reading

    private enum State {
        case reading
        /// All of a body that ends with its stream has been given.
        case bodyEnded
        case over
    }

    public init() {}

    /// Whether part of a request was read.
    public var isMidRequest: Bool { partial != nil }

    /// Whether there is a step even without further bytes.
    public var hasStep: Bool { partial != nil && (partial?.given != nil || state == .bodyEnded) }

    /// Takes the head of the only request, as HTTP/2 delivers it. The bytes that follow are its body, up to ``endBody()``.
    public mutating func take(_ head: AssembledHead) {
        partial = Partial(RequestHeadParser())
        partial?.given = head
    }

    public mutating func endBody() { if state == .reading { state = .bodyEnded } }

    /// Whether a head was read and its body is awaited.
    public var isInBody: Bool { partial?.reading != nil }

    /// Returns the framing of the response to the request whose body is awaited.
    public func awaitedFraming(_ rules: GatewayRules) -> ResponseFraming { partial?.reading?.framing(rules) ?? ResponseFraming() }

    /// Bytes received of the awaited body.
    public var bodyBytes: Int { partial?.body.count ?? 0 }

    /// The memory of the request whose body is awaited, in bytes.
    public var heldBytes: Int { bodyBytes + (partial?.reading?.headBytes.count ?? 0) }

    /// Reads one step of `bytes` and returns the number of bytes used. If the plan is to run a command, it is parsed into
    /// `command`. Fields identical to those of the last head are taken from `memo`.
    public mutating func next(
        _ bytes: Span<UInt8>, _ rules: GatewayRules, peer: IPAddress?, _ memo: inout FieldMemo, into command: inout GatewayCommand
    ) -> (Step, used: Int) {
        if state == .over { return (.needInput, bytes.count) }
        if let partial {
            if let reading = partial.reading {
                memo.sender = reading.sender
                return readBody(partial, bytes, rules, peer, &command)
            }
            if let given = partial.given { return (begin(given, rules, peer, &memo, &command), 0) }
            switch partial.parser.read(bytes, &memo) {
            case .incomplete: return (.needInput, 0)
            case .malformed(let problem): return (end(GatewayAnswer(problem), .ofBrokenHead(partial.parser.head, in: bytes, rules)), bytes.count)
            case .complete(let headBytes):
                self.partial = nil
                return begin(partial.parser.head, bytes, headBytes, rules, peer, &memo, &command)
            }
        }
        guard bytes.count > 0 else { return (.needInput, 0) }
        var parser = RequestHeadParser(limits: rules.limits)
        switch parser.read(bytes, &memo) {
        case .incomplete:
            partial = Partial(parser)
            return (.needInput, 0)
        case .malformed(let problem): return (end(GatewayAnswer(problem), .ofBrokenHead(parser.head, in: bytes, rules)), bytes.count)
        case .complete(let headBytes): return begin(parser.head, bytes, headBytes, rules, peer, &memo, &command)
        }
    }

    @inline(never) private mutating func begin(
        _ given: AssembledHead, _ rules: GatewayRules, _ peer: IPAddress?, _ memo: inout FieldMemo, _ command: inout GatewayCommand
    ) -> Step {
        let bytes = given.bytes
        if let problem = given.problem { return end(GatewayAnswer(problem), .ofBrokenHead(given.head, in: bytes.span, rules)) }
        let waiting = partial.take()
        memo.forget()
        let step = begin(given.head, bytes.span, bytes.count, rules, peer, &memo, &command).0
        if case .elsewhere = step { partial = waiting }
        return step
    }

    private mutating func begin(
        _ head: RequestHead, _ bytes: Span<UInt8>, _ headBytes: Int, _ rules: GatewayRules, _ peer: IPAddress?, _ memo: inout FieldMemo,
        _ command: inout GatewayCommand
    ) -> (Step, used: Int) {
        let headSpan = bytes.extracting(0..<headBytes)
        if let names = rules.serviceNames {
            let service = HostName.place(head, in: headSpan).flatMap { names.service(of: headSpan.extracting($0)) }
            if service != rules.service { return (.elsewhere(service: service), 0) }
        }
        if memo.wantsUser, let field = head.authorization, let shown = BasicCredentials(authorization: headSpan.extracting(field)) {
            memo.user = shown.isAccepted(by: rules) ? Array(shown.pair.prefix { $0 != UInt8(ascii: ":") }) : nil
        }
        if rules.notesSender { memo.sender = Self.sender(head, in: headSpan, peer, rules) }
        // A load balancer's own checks name no client.
        let question = rules.hasHealth && !head.declaresBody ? HealthQuestion(head, in: headSpan, rules) : nil
        if head.isForwarded || rules.judgesProxies && question == nil, let refusal = Self.refusal(ofAddressIn: head, headSpan, peer, rules) {
            return (refuse(head, headSpan, refusal, rules, peer, command), headBytes)
        }
        if let question { return (planned(.health(question, ResponseFraming(head, in: headSpan, rules)), command), headBytes) }
        if let refusal = Self.refusal(of: head, headSpan, peer, rules, &memo) {
            return (refuse(head, headSpan, refusal, rules, peer, command), headBytes)
        }
        guard rules.basePath.isEmpty else { return readBelowBasePath(head, headSpan, bytes, rules, peer, memo.sender, &command) }
        return read(head, headSpan, bytes, rules, peer, memo.sender, &command)
    }

    /// Refuses a request without reading its body. If it has one, the connection cannot continue.
    @inline(never) private mutating func refuse(
        _ head: RequestHead, _ bytes: Span<UInt8>, _ refusal: GatewayAnswer, _ rules: GatewayRules, _ peer: IPAddress?,
        _ command: borrowing GatewayCommand
    ) -> Step {
        let answer = refusal.naming(head, in: bytes, peer: peer, rules)
        let framing = ResponseFraming.ofRefusal(head, in: bytes, rules)
        return head.declaresBody ? end(answer, framing) : planned(.respond(answer, framing), command)
    }

    @inline(never) private mutating func readBelowBasePath(
        _ head: RequestHead, _ headSpan: Span<UInt8>, _ bytes: Span<UInt8>, _ rules: GatewayRules, _ peer: IPAddress?, _ sender: FieldMemo.Sender,
        _ command: inout GatewayCommand
    ) -> (Step, used: Int) {
        var below = head
        if BasePath.take(off: &below, in: headSpan, rules) { return read(below, headSpan, bytes, rules, peer, sender, &command) }
        return (refuse(head, headSpan, .notBelowBasePath, rules, peer, command), headSpan.count)
    }

    /// Plans an accepted request, or starts reading its body.
    private mutating func read(
        _ head: RequestHead, _ headSpan: Span<UInt8>, _ bytes: Span<UInt8>, _ rules: GatewayRules, _ peer: IPAddress?, _ sender: FieldMemo.Sender,
        _ command: inout GatewayCommand
    ) -> (Step, used: Int) {
        let headBytes = headSpan.count
        // Otherwise a value stored compressed by mistake would be noticed only when it is read.
        if head.hasContentCoding, head.declaresBody, !rules.isWebdis {
            return (end(.bodyIsEncoded, .ofRefusal(head, in: headSpan, rules)), headBytes)
        }
        guard head.declaresBody else {
            return (planned(GatewayRouter(rules, peer: peer).plan(head, in: headSpan, body: Span(), into: &command), command), headBytes)
        }
        return beginBody(head, headSpan, bytes, rules, peer, sender, &command)
    }

    /// Plans a request whose body has come with its head, or waits for the body.
    @inline(never) private mutating func beginBody(
        _ head: RequestHead, _ headSpan: Span<UInt8>, _ bytes: Span<UInt8>, _ rules: GatewayRules, _ peer: IPAddress?, _ sender: FieldMemo.Sender,
        _ command: inout GatewayCommand
    ) -> (Step, used: Int) {
        let headBytes = headSpan.count
        if let length = head.contentLength, !head.expectsContinue, !head.isBodyOpen, length <= min(rules.limits.bodyBytesMax, LargeRequest.bytesMin),
            length <= bytes.count - headBytes
        {
            let body = bytes.extracting(headBytes..<(headBytes + length))
            return (planned(GatewayRouter(rules, peer: peer).plan(head, in: headSpan, body: body, into: &command), command), headBytes + length)
        }
        var decoder = BodyDecoder(head, limits: rules.limits)
        var body: [UInt8] = []
        if case .malformed(let problem) = decoder.decode(Span(), into: &body) {
            return (end(GatewayAnswer(problem), .ofRefusal(head, in: headSpan, rules)), headBytes)
        }
        let copy = [UInt8](headSpan)
        let kept = Partial(RequestHeadParser(limits: rules.limits))
        kept.reading = Reading(head: head, headBytes: copy, decoder: BodyDecoder(head, limits: rules.limits), sender: sender)
        kept.heldHead = HeldShare(copy.count)
        partial = kept
        return (.bodyBegins(expectsContinue: head.expectsContinue), headBytes)
    }

    @inline(never) private mutating func readBody(
        _ partial: Partial, _ bytes: Span<UInt8>, _ rules: GatewayRules, _ peer: IPAddress?, _ command: inout GatewayCommand
    ) -> (Step, used: Int) {
        guard let reading = partial.reading, let progress = partial.decode(bytes) else { return (.needInput, 0) }
        switch progress {
        case .incomplete(let consumed) where state != .bodyEnded: return (.needInput, consumed)
        case .complete(let consumed), .incomplete(let consumed):
            self.partial = nil
            if partial.body.count > LargeRequest.bytesMin {
                return (.large(LargeRequest(reading.head, reading.headBytes, exchange(&partial.body, with: GrowingBytes()), peer: peer)), consumed)
            }
            let plan = partial.body.withSpan {
                GatewayRouter(rules, peer: peer).plan(reading.head, in: reading.headBytes.span, body: $0, into: &command)
            }
            return (planned(plan, command), consumed)
        case .malformed(let problem):
            return (end(GatewayAnswer(problem), reading.framing(rules)), bytes.count)
        }
    }

    @inline(always) private mutating func planned(_ plan: consuming GatewayPlan, _ command: borrowing GatewayCommand) -> Step {
        took(plan, command)
        return .plan(plan)
    }

    /// Records the plan for the last request. Nothing is read after a response that ends the connection, because a client that
    /// asked for that does not expect further requests to run (RFC 9112, section 9.6).
    @inline(__always) public mutating func took(_ plan: GatewayPlan, _ command: borrowing GatewayCommand) {
        let isLast =
            switch plan {
            case .respond(_, let framing), .health(_, let framing): !framing.keepAlive
            case .run, .reply: !command.presentation.framing.keepAlive
            case .batch(let batch): !batch.answer.presentation.framing.keepAlive
            case .upgrade: false
            }
        if isLast { end() }
    }

    /// Stops reading after the last request.
    public mutating func end() {
        state = .over
        partial = nil
    }

    /// Responds and stops reading.
    private mutating func end(_ answer: GatewayAnswer, _ framing: ResponseFraming) -> Step {
        end()
        return .plan(.respond(answer, framing.closing))
    }

    /// Returns the reason to refuse a request before its body is read; nil if there is none.
    private static func refusal(
        of head: RequestHead, _ bytes: Span<UInt8>, _ peer: IPAddress?, _ rules: GatewayRules, _ memo: inout FieldMemo
    ) -> GatewayAnswer? {
        let finding: FieldMemo.Findings = peer?.isLoopback == true ? .mayComeFromLoopback : .mayComeFromElsewhere
        // A target in absolute form also names the server. A service's name was already compared, and is of no use elsewhere.
        let namesServer = bytes[head.target.lowerBound] != UInt8(ascii: "/") || rules.service != nil
        if namesServer || !memo.findings.contains(finding) {
            if let answer = refusalOfNames(head, bytes, peer, rules) { return answer }
            if !namesServer { memo.findings.insert(finding) }
        }
        guard !rules.asksForLogin else { return refusalOfCredentials(head, bytes, rules) }
        return head.isRelayed || head.isSurelyFromBrowser ? StrangerCheck.refusal(of: head, in: bytes, peer: peer, rules) : nil
    }

    @inline(never) private static func refusal(ofAddressIn head: RequestHead, _ bytes: Span<UInt8>, _ peer: IPAddress?, _ rules: GatewayRules)
        -> GatewayAnswer?
    {
        rules.refusesHiddenClients || rules.limitsForwarded ? ClientAddress(head, in: bytes, peer: peer, rules).refusal(by: rules) : nil
    }

    /// Returns the refusal of the host that a request names, or of the page that sent it; nil if both are acceptable.
    @inline(never) private static func refusalOfNames(_ head: RequestHead, _ bytes: Span<UInt8>, _ peer: IPAddress?, _ rules: GatewayRules)
        -> GatewayAnswer?
    {
        if rules.service != nil {
            // The name is that of the service.
        } else if !rules.hosts.isEmpty {
            if !HostName.isNamed(bytes.extracting(HostName.place(head, in: bytes) ?? 0..<0), among: rules.hosts) { return .misdirected }
        } else if rules.localNames != .unchecked, let host = HostName.place(head, in: bytes),
            !HostName.isLocal(bytes.extracting(host), allowsOneLabel: !head.isFromBrowser(in: bytes)),
            rules.localNames == .checked || peer?.isLoopback == true
        {
            return .misdirected
        }
        return rules.guardsAgainstPages && rules.origins.refuse(head, in: bytes, servesElements: !rules.isWebdis) ? .foreignPage : nil
    }

    /// Returns who sends a request. The password is a part of the login, so that nobody can use up another's rate.
    @inline(never) private static func sender(_ head: RequestHead, in bytes: Span<UInt8>, _ peer: IPAddress?, _ rules: GatewayRules)
        -> FieldMemo.Sender
    {
        let client = GatewayClient(head, in: bytes, peer: peer, rules, keepsLogin: true)
        return FieldMemo.Sender(login: client.login.isEmpty ? 0 : client.loginHash, address: client.ip, forwardedText: client.address.forwardedText)
    }

    private static func refusalOfCredentials(_ head: RequestHead, _ bytes: Span<UInt8>, _ rules: GatewayRules) -> GatewayAnswer? {
        // A browser sends OPTIONS before it knows about any password. The response reveals nothing.
        guard head.method != .options else { return nil }
        if !rules.isWebdis, let token = BearerToken.place(head, in: bytes) {
            return BearerToken.withToken(at: token, of: head, in: bytes, rules) { BearerToken.rights(of: $0, rules) == .none ? .wrongToken : nil }
        }
        guard let value = head.authorization else { return rules.credentials == nil ? .missingToken : .unauthorized }
        if let shown = BasicCredentials(authorization: bytes.extracting(value)), shown.isAccepted(by: rules) { return nil }
        return rules.credentials == nil ? .wrongToken : .wrongLogin
    }
}
