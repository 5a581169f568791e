import Bytes

/// A strict parser for the head of one HTTP/1 request (RFC 9112), in as many pieces as it arrives.
///
/// Each call gets all bytes so far, with new ones at the end. A line is parsed once, when it is complete, and the search for its
/// end resumes where it stopped, so the work is linear however the bytes are split. Anything that two parsers could read
/// differently (bare line ends, folded lines, repeated lengths) is refused, not repaired.
public struct RequestHeadParser: Sendable {
    /// The result of a call.
    public enum Progress: Equatable, Sendable {
        /// The head is incomplete; call again with more bytes.
        case incomplete
        /// The head takes the first `headBytes` bytes; the body or the next request follows.
        case complete(RequestHead, headBytes: Int)
        /// The head is invalid, and every further call will say so.
        case malformed(HTTPProblem)
    }

    /// The same result without the head, which is a large value and stays in ``head``. For callers that parse many requests.
    public enum Outcome {
        case incomplete
        case complete(headBytes: Int)
        case malformed(HTTPProblem)
    }

    private let limits: HTTPLimits
    /// The head as parsed so far.
    public private(set) var head = RequestHead()
    private var hasRequestLine = false
    private var leadingEmptyLines = 0
    private var fieldLines = 0
    /// Start of the current line, and the offset up to which it has no end.
    private var lineStart = 0
    private var searched = 0
    private var problem: HTTPProblem?

    public init(limits: HTTPLimits = HTTPLimits()) { self.limits = limits }

    public mutating func parse(_ bytes: Span<UInt8>) -> Progress {
        var memo = FieldMemo()
        return parse(bytes, &memo)
    }

    /// - Parameter memo: fields parsed earlier, from any client. Newly parsed fields are stored in it.
    public mutating func parse(_ bytes: Span<UInt8>, _ memo: inout FieldMemo) -> Progress {
        switch read(bytes, &memo) {
        case .incomplete: .incomplete
        case .complete(let headBytes): .complete(head, headBytes: headBytes)
        case .malformed(let problem): .malformed(problem)
        }
    }

    /// Does the same, but leaves the head in ``head``.
    public mutating func read(_ bytes: Span<UInt8>, _ memo: inout FieldMemo) -> Outcome {
        if let problem { return .malformed(problem) }
        while let lineFeed = ByteSearch.firstIndex(of: ASCII.lineFeed, in: bytes, from: searched) {
            let hasReturn = lineFeed > lineStart && bytes[lineFeed &- 1] == ASCII.carriageReturn
            guard hasReturn || limits.leniency.contains(.bareLineFeeds) else {
                return malformed(.badRequest("a line ends without a carriage return"))
            }
            let line = lineStart..<(hasReturn ? lineFeed &- 1 : lineFeed)
            lineStart = lineFeed &+ 1
            searched = lineStart
            if let problem = checkLimits(upTo: lineStart, line: line) { return malformed(problem) }
            switch readLine(line, in: bytes) {
            case .incomplete:
                if hasRequestLine, fieldLines == 0, memo.recall(at: lineStart, in: bytes, into: &head, limits) {
                    return .complete(headBytes: lineStart &+ memo.count)
                }
            case .malformed(let problem): return malformed(problem)
            case let complete:
                memo.remember(head, upTo: lineStart, in: bytes)
                return complete
            }
        }
        searched = max(searched, bytes.count)
        var lineEnd = max(lineStart, bytes.count)
        if lineEnd > lineStart, bytes[lineEnd &- 1] == ASCII.carriageReturn { lineEnd &-= 1 }
        if let problem = checkLimits(upTo: bytes.count, line: lineStart..<lineEnd) { return malformed(problem) }
        // A TLS hello or other noise may never contain a line end, so don't wait for one.
        if !hasRequestLine, lineStart < bytes.count, bytes[lineStart] != ASCII.carriageReturn, !FieldSyntax.isToken(bytes[lineStart]) {
            return malformed(.badRequest("the request line does not begin with a method and a space"))
        }
        return .incomplete
    }

    private mutating func readLine(_ line: Range<Int>, in bytes: Span<UInt8>) -> Outcome {
        if !hasRequestLine {
            if line.isEmpty {
                leadingEmptyLines &+= 1
                return leadingEmptyLines <= HTTPLimits.leadingEmptyLinesMax
                    ? .incomplete : .malformed(.badRequest("there is no request line"))
            }
            hasRequestLine = true
            head.fieldLines = lineStart..<lineStart
            return head.readRequestLine(line, limits.leniency, in: bytes).map { .malformed($0) } ?? .incomplete
        }
        if line.isEmpty {
            head.fieldLines = head.fieldLines.lowerBound..<line.lowerBound
            return head.finish(limits.leniency).map { .malformed($0) } ?? .complete(headBytes: lineStart)
        }
        fieldLines &+= 1
        if fieldLines > limits.headerCountMax { return .malformed(.tooManyFields) }
        return head.readFieldLine(line, limits.leniency, in: bytes).map { .malformed($0) } ?? .incomplete
    }

    private func checkLimits(upTo end: Int, line: Range<Int>) -> HTTPProblem? {
        !hasRequestLine && line.count > limits.requestLineBytesMax ? .targetTooLong : end > limits.headBytesMax ? .headTooLarge : nil
    }

    private mutating func malformed(_ problem: HTTPProblem) -> Outcome {
        self.problem = problem
        return .malformed(problem)
    }
}
