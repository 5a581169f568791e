import Access
import Bytes
import Forwarding
import RESP
import Testing

func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

func text(_ bytes: some Sequence<UInt8>) -> String { String(decoding: Array(bytes), as: UTF8.self) }

/// Returns a request as an array of bulk strings, from words separated by single spaces.
func request(_ line: String) -> [UInt8] {
    var output: [UInt8] = []
    CommandWriter.append(line.split(separator: " ").map { Array($0.utf8) }, to: &output)
    return output
}

/// Returns several consecutive requests.
func requests(_ lines: String...) -> [UInt8] { lines.flatMap { request($0) } }

func session(password: String? = nil, user: String? = nil, limits: RESPLimits = RESPLimits(), inFlightMax: Int = 1024) -> ClientSession {
    let authentication = password.map { ClientAuthentication(Credentials(user: user, password: Secret(utf8: $0))) }
    return ClientSession(SessionRules(limits: limits, authentication: authentication, inFlightMax: inFlightMax))
}

/// Checks a condition of a noncopyable value, which `#expect` cannot capture.
func expect(_ condition: Bool, _ comment: @autoclosure () -> Comment? = nil, sourceLocation: SourceLocation = #_sourceLocation) {
    #expect(condition, comment(), sourceLocation: sourceLocation)
}

extension ClientSession {
    /// Returns the next step for the whole `input`.
    mutating func next(_ input: [UInt8], from start: Int = 0) -> SessionStep { next(input.span, from: start) }

    /// Accepts a request that must be forwarded unchanged over the client's own link, and provides that link if there is none.
    mutating func sends(_ line: String, sourceLocation: SourceLocation = #_sourceLocation) {
        let input = request(line)
        if !isPinned {
            switch next(input) {
            case .needLink, .logIn: pinned()
            default:
                Issue.record("\(line) needs no link", sourceLocation: sourceLocation)
                return
            }
        }
        let readsNewEntries = line.hasPrefix("XREAD BLOCK") && line.hasSuffix("$")
        let forward: SessionStep = readsNewEntries ? .readNewEntries(input, end: input.count) : .forward(end: input.count)
        let expected: SessionStep = line.hasPrefix("WAIT") ? .waitForReplicas(input, isQueued: false, end: input.count) : forward
        #expect(next(input) == expected, "\(line)", sourceLocation: sourceLocation)
    }

    /// Passes a reply of the own link to the session.
    @discardableResult
    mutating func answered(_ reply: String) -> OwnReplyEffect {
        var edges = ReplyEdges()
        let whole = bytes(reply)
        if replyReading == .all || replyReading == .errors && whole[0] == UInt8(ascii: "-") { edges.append(whole.span) }
        return ownReplyArrived(marker: whole[0], edges: edges)
    }

    /// Sends a request over the own link and passes its reply to the session. The default is the reply that Redis gives outside a
    /// transaction.
    mutating func runs(_ line: String, _ reply: String? = nil, sourceLocation: SourceLocation = #_sourceLocation) {
        sends(line, sourceLocation: sourceLocation)
        answered(reply ?? (line == "EXEC" ? "*0\r\n" : line.hasPrefix("HELLO") ? "%0\r\n" : "+OK\r\n"))
    }
}

/// Drives a session through the whole life of a client, and records everything that it causes, in order.
struct ClientRun: Equatable {
    /// The bytes sent upstream on either link, without empty requests: whether those are forwarded or skipped depends on what
    /// arrives with them.
    var upstream: [UInt8] = []
    /// The bytes sent over the client's own link.
    var own: [UInt8] = []
    /// The output to the client: `reply` for each upstream reply, and the text of the proxy's own replies.
    var output: [String] = []
    var isClosed = false

    /// Runs `input`, which arrives in pieces that end at `arrivals`. The upstream replies as late as possible: only when the
    /// session waits for it, and at the end.
    init(_ session: consuming ClientSession, _ input: [UInt8], arrivals: some Sequence<Int>) {
        drive(&session, input, arrivals)
        upstream = Self.withoutNothing(upstream)
        own = Self.withoutNothing(own)
    }

    private static func withoutNothing(_ bytes: [UInt8]) -> [UInt8] {
        var scanner = RequestScanner()
        var kept: [UInt8] = []
        var start = 0
        while true {
            switch scanner.scan(bytes.span.extracting(start..<bytes.count), limits: RESPLimits()) {
            case .nothing(let count): start += count
            case .complete(let frame):
                kept += bytes[start..<(start + frame.byteCount)]
                start += frame.byteCount
            case .incomplete, .malformed: return kept + bytes[start...]
            }
        }
    }

    private mutating func drive(_ session: inout ClientSession, _ input: [UInt8], _ arrivals: some Sequence<Int>) {
        var start = 0
        for end in arrivals {
            steps: while true {
                let rest = Array(input[start..<end])
                switch session.nextChecked(rest.span) {
                case .route, .routeBeginning, .routePiece, .fail, .checkScan:
                    preconditionFailure("There is one master, and no link is lost")
                case .needInput: break steps
                case .wait:
                    let before = session.awaitedCount
                    answerAll(&session)
                    if session.awaitedCount == before {
                        Issue.record("waits for nothing at \(start)")
                        return
                    }
                case .skip(let stepEnd), .describeCluster(_, let stepEnd): start += stepEnd
                case .share(let stepEnd, let count, _):
                    upstream += rest[..<stepEnd]
                    session.shared(count)
                    start += stepEnd
                case .shareTransaction(let stepEnd, _, _), .callScript(_, _, let stepEnd):
                    upstream += rest[..<stepEnd]
                    session.shared(1)
                    start += stepEnd
                case .shareRewritten(let request, let stepEnd, _):
                    upstream += request
                    session.shared(1)
                    start += stepEnd
                case .translate(_, let rewritten, let stepEnd):
                    upstream += rewritten ?? Array(rest[..<stepEnd])
                    session.shared(1)
                    start += stepEnd
                // A client with a name has these checked on its own link, which is the harder case.
                case .needLink, .logIn, .checkRights: session.pinned()
                case .forward(let stepEnd):
                    if stepEnd == 0 { Issue.record("forwards nothing at \(start)") }
                    upstream += rest[..<stepEnd]
                    own += rest[..<stepEnd]
                    start += stepEnd
                case .forwardRewritten(let request, let stepEnd), .waitForReplicas(let request, _, let stepEnd),
                    .readNewEntries(let request, let stepEnd):
                    upstream += request
                    own += request
                    start += stepEnd
                case .select(let database, let stepEnd):
                    output.append(text(session.selected(database)))
                    start += stepEnd
                case .greet(let version, let name, let stepEnd):
                    session.greeted(version, name: name)
                    output.append("greeting \(version)")
                    start += stepEnd
                case .answer(let reply, let stepEnd), .name(let reply, let stepEnd):
                    output.append(text(reply))
                    start += stepEnd
                case .reset(let reply, let stepEnd):
                    session.forgotAll()
                    output.append(text(reply))
                    start += stepEnd
                case .close(let reply, _):
                    output.append(text(reply))
                    isClosed = true
                    return
                }
            }
        }
        answerAll(&session)
    }

    /// Answers all requests in flight that have been sent completely.
    private mutating func answerAll(_ session: inout ClientSession) {
        let answerable = session.awaitedCount - (session.isMidRequest ? 1 : 0)
        if session.inFlight > 0 {
            output += Array(repeating: "reply", count: session.inFlight)
            session.repliesArrived(session.inFlight)
        } else if answerable > 0, !session.isEndless {
            for _ in 0..<answerable {
                session.answered("+OK\r\n")
                output.append("reply")
            }
        }
        if session.isPinned, session.isPinOver { session.unpinned() }
    }
}

/// Returns the result for `input`, after checking that it is the same wherever the input is split.
///
/// - Parameter session: evaluated for each way to split the input, so that each begins with a new session.
func run(
    _ session: @autoclosure () -> ClientSession, _ input: [UInt8], sourceLocation: SourceLocation = #_sourceLocation
) -> ClientRun {
    let expected = ClientRun(session(), input, arrivals: [input.count])
    for cut in 0...input.count {
        #expect(ClientRun(session(), input, arrivals: [cut, input.count]) == expected, "cut at \(cut)", sourceLocation: sourceLocation)
    }
    #expect(ClientRun(session(), input, arrivals: 0...input.count) == expected, "byte by byte", sourceLocation: sourceLocation)
    return expected
}
