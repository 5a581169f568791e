import Bytes
import RESP

/// A blocking pop between MULTI and EXEC, where it cannot block, so that it may use a shared link.
public enum PopTrial {
    public enum Outcome: Equatable, Sendable {
        /// The pop's own reply is at this place. A long one may go on behind it.
        case taken(Range<Int>)
        /// The pop would have blocked.
        case empty
        /// The pop has taken nothing. Only outside a transaction is its error the right one: a server at its `maxmemory` queues nothing.
        case refused
    }

    public enum ListEnd: Sendable {
        case left, right

        /// The command that puts a job back there.
        public var push: String { self == .left ? "LPUSH" : "RPUSH" }
    }

    /// A job that these take for a client that has left can be put back, or stays pending at the server.
    private static let names: [StaticString] = ["BRPOP", "BLPOP", "BRPOPLPUSH", "BLMOVE", "XREADGROUP"]
    private static let bytesMax: Int = 4 << 10
    private static let timeoutDigitsMax: Int = 12
    /// Spelled as ``OwnCommand`` does.
    private static let opening: StaticString = "*1\r\n$5\r\nMultI\r\n"
    private static let ending: StaticString = "*1\r\n$4\r\nExeC\r\n"
    private static let beforeResult: StaticString = "+OK\r\n+QUEUED\r\n*1\r\n"
    public static let commandCount: Int = 3

    /// Appends the trial of the whole `request`. Returns false, and appends nothing, if it is no pop that can be tried.
    public static func append(_ request: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard request.count <= bytesMax, let frame = RequestScanner.wholeRequest(request, limits: .checkedBefore),
            names.contains(where: { ASCII.equalsIgnoringCase(request.extracting(frame.name), $0) }),
            !ASCII.equalsIgnoringCase(request.extracting(frame.name), "XREADGROUP") || !CommandKind.hasArgument(request, "NOACK"),
            let timeout = BlockingRequest.timeout(in: request), isSurelyValid(request.extracting(timeout.text), isInSeconds: timeout.isInSeconds)
        else { return false }
        output.append(opening)
        output.append(request, in: 0..<timeout.argument.lowerBound)
        // If the user has lost the right to MULTI, the pop runs by itself, and must not hold up the link.
        output.append(timeout.isInSeconds ? "$5\r\n0.002\r\n" : "$1\r\n2\r\n" as StaticString)
        output.append(request, in: timeout.argument.upperBound..<request.count)
        output.append(ending)
        return true
    }

    /// Returns where a pop takes its job; nil if the server keeps the job, in another list or as pending.
    public static func listEnd(of pop: Span<UInt8>) -> ListEnd? {
        guard let frame = RequestScanner.wholeRequest(pop, limits: .checkedBefore) else { return nil }
        let name: Span<UInt8> = pop.extracting(frame.name)
        return ASCII.equalsIgnoringCase(name, "BLPOP") ? .left : ASCII.equalsIgnoringCase(name, "BRPOP") ? .right : nil
    }

    /// Redis does not see this timeout, and so cannot refuse it.
    private static func isSurelyValid(_ timeout: Span<UInt8>, isInSeconds: Bool) -> Bool {
        guard (1...timeoutDigitsMax).contains(timeout.count), ASCII.isDigit(timeout[0]) else { return false }
        guard isInSeconds else { return Decimal.parse(timeout) != nil && (timeout[0] != ASCII.zero || timeout.count == 1) }
        let point: Int? = ByteSearch.firstIndex(of: UInt8(ascii: "."), in: timeout)
        return timeout.indices.allSatisfy { $0 == point || ASCII.isDigit(timeout[$0]) }
    }

    /// - Parameter replies: all three, of which the last may be the beginning of a long result.
    public static func outcome(of replies: Span<UInt8>) -> Outcome {
        if replies.begins(with: beforeResult) { return outcome(beforeResult.utf8CodeUnitCount..<replies.count, in: replies) }
        var framer: ReplyFramer = ReplyFramer()
        guard case .reply(UInt8(ascii: "-"), let start) = framer.advance(replies, from: 0), start < replies.count,
            case .reply(_, let end) = framer.advance(replies, from: start)
        else { return .refused }
        return outcome(start..<end, in: replies)
    }

    private static func outcome(_ place: Range<Int>, in replies: Span<UInt8>) -> Outcome {
        let reply: Span<UInt8> = replies.extracting(place)
        guard reply.count > 2, reply[0] != UInt8(ascii: "-") else { return .refused }
        let isNull: Bool = reply[0] == UInt8(ascii: "_") || reply[1] == UInt8(ascii: "-")
        return isNull ? .empty : .taken(place)
    }

    public static func bringsJob(_ reply: Span<UInt8>) -> Bool { outcome(0..<reply.count, in: reply) == .taken(0..<reply.count) }

    /// Returns the verdict on `pop`, from those on the commands of its trial.
    public static func verdict(on pop: [UInt8], from verdicts: [ReturnedRequest]) -> ReturnedRequest {
        switch verdicts.last {
        case .resend?: return .resend(pop)
        case .reply(let replies)? where verdicts.count == 1:
            guard case .taken(let place) = outcome(of: replies.span) else { return .resend(pop) }
            return .reply(Array(replies[place]))
        default: return .unknown
        }
    }

    /// Returns the commands of a transaction that puts a job back where `pop` has taken it; nil if there is none, or if it stays pending.
    ///
    /// - Parameter replies: all replies to the trial.
    public static func undoing(_ pop: [UInt8], after replies: [UInt8]) -> [[UInt8]]? {
        guard case .taken(let place) = outcome(of: replies.span) else { return nil }
        let reply: Span<UInt8> = replies.span.extracting(place)
        if let end = listEnd(of: pop.span) { return inTransaction([OwnCommand.encode(end.push, RequestArguments.all(of: reply))]) }
        // Without a transaction, a moved job could be removed, and then not be pushed.
        var reader: ReplyReader = ReplyReader()
        guard replies.span.begins(with: beforeResult), case .bulkString(let text)? = reader.next(in: reply) else { return nil }
        let (words, job) = (RequestArguments.all(of: pop.span), [UInt8](reply.extracting(text)))
        let sides: [Bool] = words.count == 6 ? words[3...4].map { ASCII.equalsIgnoringCase($0, "LEFT") } : [false, true]
        let removal: [UInt8] = OwnCommand.encode("LREM", [words[2], Array((sides[1] ? "1" : "-1").utf8), job])
        return inTransaction([removal, OwnCommand.encode((sides[0] ? ListEnd.left : .right).push, [words[1], job])])
    }

    private static func inTransaction(_ commands: [[UInt8]]) -> [[UInt8]] { [OwnCommand.encode("MULTI")] + commands + [OwnCommand.encode("EXEC")] }
}
