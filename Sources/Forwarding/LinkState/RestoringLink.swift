import RESP

/// Gives a client's new own link the ``LinkState`` of the lost one. The replies are not for the client; the messages between them are.
public final class RestoringLink {
    public enum Outcome: Equatable {
        case restoring
        /// `rest` are the bytes after the last reply.
        case restored(rest: [UInt8])
        /// The server refused a request, or sent something unreadable.
        case refused
        /// The server runs a script or loads its data, and may accept the requests later.
        case postponed
    }

    public let requests: [UInt8]
    private(set) var state: LinkState
    private var framer = ReplyFramer()
    private var partial: [UInt8] = []
    private var queuedCount: Int

    /// - Parameter transaction: the requests of an open transaction, which are queued again.
    public init(_ lost: LinkState, transaction: [UInt8] = []) {
        queuedCount = KeptRequest.all(in: transaction.span).count
        state = lost
        state.linkWasLost()
        requests = state.takeRequests() + transaction
    }

    /// Bytes of an incomplete reply.
    public var partialBytes: Int { partial.count }

    /// Reads bytes from the link, and appends the messages among them to `messages`.
    public func received(_ bytes: UnsafeRawBufferPointer, messages: inout [UInt8]) -> Outcome {
        var start = 0
        while !state.isSettled || queuedCount > 0 {
            guard start < bytes.count else { return .restoring }
            switch framer.advance(bytes.bindMemory(to: UInt8.self).span, from: start) {
            case .malformed: return .refused
            case .reply(UInt8(ascii: "-"), let end):
                let error = partial + bytes[start..<end]
                return error.starts(with: "-BUSY ".utf8) || NotMasterReply.matches(error.span) ? .postponed : .refused
            case .incomplete:
                partial += bytes[start...]
                return .restoring
            case .reply(let marker, let end):
                let reply = exchange(&partial, with: []) + bytes[start..<end]
                if state.isSettled, marker == UInt8(ascii: "+") {
                    queuedCount -= 1
                } else if state.received(reply.span) == .message {
                    messages += reply
                }
                start = end
            }
        }
        return .restored(rest: Array(bytes[start...]))
    }
}
