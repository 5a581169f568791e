import Bytes
import RESP

/// The requests that a Redis client's connection leaves without a reply, and the errors that stand in for those replies. Requests are only
/// counted, so a long pipeline takes no memory here.
public struct UnansweredRequests {
    private let limits: RESPLimits
    /// The verdicts on the requests that were in flight. None of them is to run.
    private var verdicts = FirstInFirstOut<ReturnedRequest>()
    /// The requests of the input, which come behind those.
    private var unsentCount: Int = 0
    private var scanner = RequestScanner()
    /// The bytes at the end of the input that the scanner needs again.
    private var rest: [UInt8] = []
    /// Whether the input begins within a request that has a verdict, or a reply.
    private var isInFormerRequest: Bool = false
    private var isMalformed: Bool = false

    /// - Parameter partial: the request within which the input may begin.
    public init(limits: RESPLimits, within partial: PartialRequest? = nil) {
        self.limits = limits
        guard let partial, !partial.isInInput else { return }
        scanner = partial.scanner
        isInFormerRequest = true
    }

    public var isEmpty: Bool { verdicts.isEmpty && unsentCount == 0 }

    /// Adds requests that were in flight, ahead of all input. Returns how many of them are dropped.
    public mutating func add(_ returned: [ReturnedRequest]) -> Int {
        assert(unsentCount == 0, "Cannot put requests in flight behind unsent ones")
        let before: Int = verdicts.count
        for verdict in returned {
            guard case .resend(let requests) = verdict else {
                verdicts.append(verdict.isToRun ? .unknown : verdict)
                continue
            }
            // A transaction returns as one.
            KeptRequest.forEach(in: requests.span, countMax: .max) { _ in verdicts.append(.notExecuted) }
        }
        return verdicts.all.dropFirst(before).count { $0 == .notExecuted }
    }

    /// Adds the next bytes of the client's input. Returns how many requests end in them.
    public mutating func add(input: Span<UInt8>) -> Int {
        guard rest.isEmpty else {
            var joined: [UInt8] = exchange(&rest, with: [])
            joined.append(input)
            return add(input: joined.span)
        }
        let before: Int = unsentCount
        var start: Int = 0
        while start < input.count, !isMalformed {
            start += scan(input.extracting(start..<input.count))
        }
        return unsentCount - before
    }

    /// Returns how many bytes it has dealt with.
    private mutating func scan(_ bytes: Span<UInt8>) -> Int {
        switch scanner.scan(bytes, limits: limits) {
        case .nothing(let byteCount): return byteCount
        case .complete(let frame):
            if !exchange(&isInFormerRequest, with: false) {
                unsentCount += 1
            }
            return frame.byteCount
        case .incomplete:
            let passedBytes: Int = scanner.passableBytes(of: bytes.count)
            if passedBytes > 0 {
                scanner.passed(passedBytes)
            }
            rest = [UInt8](bytes.extracting(passedBytes..<bytes.count))
        case .malformed: isMalformed = true
        }
        return bytes.count
    }

    /// Removes the next requests, and returns their replies: `bytesMax` bytes, and at most one reply more.
    public mutating func takeReplies(bytesMax: Int) -> [UInt8] {
        let dropped: [UInt8] = RequestFailure.dropped.reply
        var replies: [UInt8] = []
        while replies.count < bytesMax, !verdicts.isEmpty {
            switch verdicts.removeFirst() {
            case .reply(let reply): replies += reply
            case .notExecuted: replies += dropped
            case .unknown, .resend, .rerun: replies += RequestFailure.unknown.reply
            }
        }
        while replies.count < bytesMax, unsentCount > 0 {
            replies += dropped
            unsentCount -= 1
        }
        return replies
    }
}
