import Bytes

/// Extracts the payload of one request's body from the connection's bytes, in as many pieces as they arrive.
public struct BodyDecoder: Sendable {
    /// The result of a call.
    public enum Progress: Equatable, Sendable {
        /// All `consumed` bytes were used, and the body continues.
        case incomplete(consumed: Int)
        /// The body ended after `consumed` bytes; the next request follows.
        case complete(consumed: Int)
        /// The body is invalid or too large, and every further call will say so.
        case malformed(HTTPProblem)
    }

    private enum Framing: Sendable {
        case length(remaining: Int)
        case chunked(ChunkedDecoder)
        /// It ends with its stream, and may have so many more bytes.
        case open(room: Int)
        case failed(HTTPProblem)
    }

    private var framing: Framing

    /// Creates a decoder for the body that `head` declares; without a declaration the body is empty.
    public init(_ head: RequestHead, limits: HTTPLimits = HTTPLimits()) {
        if head.isChunked {
            framing = .chunked(ChunkedDecoder(bodyBytesMax: limits.bodyBytesMax))
        } else if let length = head.contentLength, length > limits.bodyBytesMax {
            framing = .failed(.bodyTooLarge)
        } else {
            framing = head.isBodyOpen ? .open(room: limits.bodyBytesMax) : .length(remaining: head.contentLength ?? 0)
        }
    }

    /// Appends the payload in `bytes` to `body`. If the declared length is too large, even a call without bytes reports it, so
    /// make one before asking the client for the body with `100 Continue`.
    public mutating func decode<Sink: ByteSink & ~Copyable>(_ bytes: Span<UInt8>, into body: inout Sink) -> Progress {
        switch framing {
        case .length(let remaining):
            let taken = min(remaining, bytes.count)
            body.append(bytes, in: 0..<taken)
            framing = .length(remaining: remaining - taken)
            return taken == remaining ? .complete(consumed: taken) : .incomplete(consumed: taken)
        case .chunked(var decoder):
            let progress = decoder.decode(bytes, into: &body)
            framing = if case .malformed(let problem) = progress { .failed(problem) } else { .chunked(decoder) }
            return progress
        case .open(let room):
            framing = bytes.count <= room ? .open(room: room - bytes.count) : .failed(.bodyTooLarge)
            guard bytes.count <= room else { return .malformed(.bodyTooLarge) }
            body.append(bytes, in: 0..<bytes.count)
            return .incomplete(consumed: bytes.count)
        case .failed(let problem):
            return .malformed(problem)
        }
    }
}

extension HTTPProblem {
    public static var bodyTooLarge: HTTPProblem { HTTPProblem(status: 413, message: "the request's body is too large") }
}
