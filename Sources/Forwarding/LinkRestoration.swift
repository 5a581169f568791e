import Bytes
import RESP

/// The state of a client's lost link that must be restored on a new one before the client's next command.
///
/// Database, protocol version, user and name are not included: every link carries those (``SessionState``).
@usableFromInline struct LinkRestoration: Equatable {
    var subscriptions: Subscriptions
    /// The CLIENT TRACKING request that was in effect.
    var tracking: TrackingRequest?
    var isNotEvicted = false
    var isNotTouching = false
    /// Whether the client was running MONITOR.
    var isMonitoring = false

    var isNeeded: Bool { !subscriptions.isEmpty || tracking != nil || isNotEvicted || isNotTouching || isMonitoring }

    var options: PinnedSession.Options {
        var options: PinnedSession.Options = []
        if tracking != nil { options.insert(.tracking) }
        if isNotEvicted { options.insert(.noEvict) }
        if isNotTouching { options.insert(.noTouch) }
        return options
    }

    /// The requests that restore everything. Subscriptions come last, because messages may arrive between their replies.
    var requests: [UInt8] {
        var output: [UInt8] = []
        if isNotEvicted { CommandWriter.append("CLIENT", "NO-EVICT", "ON", to: &output) }
        if isNotTouching { CommandWriter.append("CLIENT", "NO-TOUCH", "ON", to: &output) }
        if let tracking { output += CommandWriter.encode(tracking.arguments) }
        if isMonitoring { CommandWriter.append("MONITOR", to: &output) }
        return output + subscriptions.requests
    }

    /// Number of replies that do not confirm subscriptions.
    var plainReplyCount: Int { (isNotEvicted ? 1 : 0) + (isNotTouching ? 1 : 0) + (tracking == nil ? 0 : 1) + (isMonitoring ? 1 : 0) }
}

/// Reads the replies to a ``LinkRestoration``, which are not for the client, and the messages between them, which are.
public struct RestorationReplies: ~Copyable {
    public enum Outcome: Equatable {
        /// More replies are awaited.
        case restoring
        /// Everything is restored. `rest` are the bytes after the last reply.
        case restored(rest: [UInt8])
        /// The new master refused a request, or sent something unreadable.
        case refused
    }

    private var input = ByteBuffer()
    private var plainLeft: Int
    private var confirmationsLeft: Int
    private let nestingDepthMax: Int

    init(_ restoration: LinkRestoration, nestingDepthMax: Int) {
        plainLeft = restoration.plainReplyCount
        confirmationsLeft = restoration.subscriptions.count
        self.nestingDepthMax = nestingDepthMax
    }

    /// Bytes of an incomplete reply.
    public var partialBytes: Int { input.count }

    /// Reads bytes from the link, and appends the messages among them to `messages`.
    public mutating func received(_ bytes: UnsafeRawBufferPointer, messages: inout [UInt8]) -> Outcome {
        input.append(bytes)
        while plainLeft > 0 || confirmationsLeft > 0 {
            var framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
            var end = 0
            var isMessage = false
            var isRefused = false
            let outcome = input.withSpan { span in
                let outcome = framer.advance(span, from: 0)
                guard case .reply(let marker, let replyEnd) = outcome else { return outcome }
                end = replyEnd
                isRefused = marker == UInt8(ascii: "-")
                var edges = ReplyEdges()
                edges.append(span.extracting(0..<replyEnd))
                switch edges.firstElement.map({ String(decoding: $0, as: UTF8.self) }) {
                case "subscribe", "psubscribe", "ssubscribe": confirmationsLeft -= 1
                case .some: isMessage = true
                case nil: plainLeft -= 1
                }
                if isMessage { messages.append(span, in: 0..<replyEnd) }
                return outcome
            }
            switch outcome {
            case .incomplete: return .restoring
            case .malformed: return .refused
            case .reply:
                if isRefused { return .refused }
                input.consume(end)
            }
        }
        var rest: [UInt8] = []
        input.withSpan { rest.append($0) }
        input.removeAll()
        return .restored(rest: rest)
    }
}
