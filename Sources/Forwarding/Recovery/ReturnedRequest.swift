import Bytes
import RESP

/// The verdict on a request whose link was lost, or whose server refused to run it.
///
/// | the request | verdict |
/// |---|---|
/// | last byte never reached the kernel | run again: Redis runs only complete requests |
/// | answered by a server that is not a usable master (``NotMasterReply``) | run again: that server ran nothing |
/// | repeatable by the command table, sent recently, first lost link, and not before ``LaterWrites`` to its keys | run once more, alone: it may have caused the loss |
/// | any other | unknown: never run again by the proxy, because it may have run |
public enum ReturnedRequest: Sendable, Equatable {
    /// To be run on the new master, in its place among the client's requests.
    case resend([UInt8])
    /// To be run once more, alone: it may have run, and caused the loss of its link.
    case rerun([UInt8])
    /// It is unknown whether it ran, and the client is told so.
    case unknown
    /// It did not run and cannot be sent again, usually because it was too large to keep. The client is told so.
    case notExecuted
    /// Its reply, which must wait for the replies before it.
    case reply([UInt8])

    /// The verdict if the request had already lost a link before: it is not tried a third time.
    public var afterRerun: ReturnedRequest {
        switch self {
        case .rerun: .unknown
        case .resend(let request): .rerun(request)
        case .unknown, .notExecuted, .reply: self
        }
    }

    /// The bytes that it keeps.
    public var byteCount: Int {
        switch self {
        case .resend(let bytes), .rerun(let bytes), .reply(let bytes): bytes.count
        case .unknown, .notExecuted: 0
        }
    }

    /// Size above which a request goes over a link for itself, and is sent twice at most: a server closes the link for one that is above
    /// its limits. In bytes.
    public static let largeBytes = 512 << 10

    /// Returns the verdict on a request of `byteCount` bytes, with the bound for large ones.
    ///
    /// - Parameter wasCutShort: notes that a large request was cut short, and returns whether that has happened before.
    public func bounded(byteCount: Int? = nil, wasCutShort: () -> Bool) -> ReturnedRequest {
        guard case .resend(let request) = self, byteCount ?? request.count > Self.largeBytes else { return self }
        return wasCutShort() ? .notExecuted : self
    }

    /// The verdict if it must not be sent again after all. A transaction has one for each command.
    var afterGivingUp: [ReturnedRequest] {
        guard case .resend(let request) = self else { return [self] }
        let count = KeptRequest.all(in: request.span).count
        return count > 1 ? Self.transaction(commandCount: count, endingIn: .reply(LostTransaction.aborted)) : [.notExecuted]
    }

    /// The verdicts on the commands of a transaction, from MULTI to EXEC.
    static func transaction(commandCount: Int, endingIn last: ReturnedRequest) -> [ReturnedRequest] {
        [.reply(LocalReply.ok)] + Array(repeating: .reply(LostTransaction.queued), count: max(0, commandCount - 2)) + [last]
    }

    /// Whether it is sent again.
    public var isToRun: Bool {
        switch self {
        case .resend, .rerun: true
        case .unknown, .notExecuted, .reply: false
        }
    }
}

/// Reads consecutive requests in a buffer, all arrays of bulk strings.
public enum KeptRequest {
    /// Returns the length of the first request; of all bytes if it is incomplete.
    static func firstLength(in bytes: Span<UInt8>) -> Int { bytes.count > 0 ? frame(in: bytes)?.byteCount ?? bytes.count : 0 }

    /// Returns the kind of the command after the first `count` requests; ``CommandKind/unknown`` if there is none.
    static func kind(in bytes: Span<UInt8>, after count: Int, _ kinds: CommandKinds) -> CommandKind {
        var start = 0
        for _ in 0..<count {
            guard start < bytes.count, let passed = frame(in: bytes.extracting(start..<bytes.count)) else { return .unknown }
            start += passed.byteCount
        }
        return kind(of: bytes.extracting(start..<bytes.count), kinds)
    }

    /// Passes the first requests to `body`.
    public static func forEach(in bytes: Span<UInt8>, countMax: Int, _ body: (Span<UInt8>) -> Void) {
        forEachFrame(in: bytes, countMax: countMax) { request, _ in body(request) }
    }

    /// Does the same, with the frame of each.
    @inline(__always) public static func forEachFrame(in bytes: Span<UInt8>, countMax: Int, _ body: (Span<UInt8>, RequestFrame) -> Void) {
        var start = 0
        for _ in 0..<countMax {
            guard start < bytes.count, let frame = frame(in: bytes.extracting(start..<bytes.count)) else { return }
            body(bytes.extracting(start..<(start + frame.byteCount)), frame)
            start += frame.byteCount
        }
    }

    public static func all(in bytes: Span<UInt8>) -> [[UInt8]] {
        var all: [[UInt8]] = []
        forEach(in: bytes, countMax: .max) { all.append([UInt8]($0)) }
        return all
    }

    /// Returns whether any of the whole requests in `bytes` is more than a plain read, up to the first that may block. They may be inline.
    public static func mayHaveEffect(_ bytes: Span<UInt8>, _ kinds: CommandKinds) -> Bool {
        var start = 0
        while start < bytes.count, let frame = frame(in: bytes.extracting(start..<bytes.count)) {
            guard let request = ClientRequest(frame, bytes.extracting(start..<bytes.count), kinds: kinds), !request.blocks else { return false }
            guard request.kind == .read else { return true }
            start += frame.byteCount
        }
        return false
    }

    public static func kind(of request: Span<UInt8>, _ kinds: CommandKinds) -> CommandKind {
        Request(in: request, kinds)?.kind ?? .unknown
    }

    public static func frame(in bytes: Span<UInt8>) -> RequestFrame? {
        if let frame = RequestScanner.wholeRequest(bytes, limits: .checkedBefore) { return frame }
        var scanner = RequestScanner()
        guard case .complete(let frame) = scanner.scan(bytes, limits: .checkedBefore) else { return nil }
        return frame
    }
}
