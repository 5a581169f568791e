/// Reads the responses of an HTTP/1.1 server, one after another, however their bytes are split.
///
/// Source: RFC 9112, sections 4 and 6.
public struct ResponseReader: Sendable {
    public enum Event: Equatable, Sendable {
        /// - Parameter retryAfter: the field Retry-After, in seconds; nil if there is none.
        case head(status: Int, retryAfter: Int?)
        case body([UInt8])
        case end
    }

    private enum State: Sendable {
        case head
        case length(Int)
        case chunked(ChunkedDecoder)
    }

    private static let headBytesMax = 64 << 10

    private var state = State.head
    private var buffer: [UInt8] = []

    public init() {}

    public mutating func append(_ bytes: UnsafeRawBufferPointer) { buffer.append(contentsOf: bytes) }

    /// Returns the next event; nil until more bytes arrive.
    public mutating func next() throws(HTTPProblem) -> Event? {
        switch state {
        case .head: return try readHead()
        case .length(0):
            state = .head
            return .end
        case .length(let left):
            guard !buffer.isEmpty else { return nil }
            let taken = min(left, buffer.count)
            state = .length(left - taken)
            defer { buffer.removeFirst(taken) }
            return .body(Array(buffer[..<taken]))
        case .chunked(var decoder):
            guard !buffer.isEmpty else { return nil }
            var body: [UInt8] = []
            let progress = decoder.decode(buffer.span, into: &body)
            switch progress {
            case .malformed(let problem): throw problem
            case .incomplete(let consumed):
                state = .chunked(decoder)
                buffer.removeFirst(consumed)
            case .complete(let consumed):
                state = .length(0)
                buffer.removeFirst(consumed)
                if body.isEmpty { return try next() }
            }
            return body.isEmpty ? nil : .body(body)
        }
    }

    private mutating func readHead() throws(HTTPProblem) -> Event? {
        guard let end = buffer.indices.first(where: { buffer[$0...].starts(with: [13, 10, 13, 10]) }) else {
            guard buffer.count <= Self.headBytesMax else { throw .badRequest("a response without an end of its head") }
            return nil
        }
        let lines = String(decoding: buffer[..<end], as: UTF8.self).split(separator: "\r\n", omittingEmptySubsequences: false)
        buffer.removeFirst(end + 4)
        let words = (lines.first ?? "").split(separator: " ")
        guard words.count > 1, words[0].hasPrefix("HTTP/1."), let status = Int(words[1]) else { throw .badRequest("no HTTP response") }
        var (length, isChunked, retryAfter) = (0, false, Int?.none)
        for line in lines.dropFirst() {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let value = line[line.index(after: colon)...].drop { $0 == " " }
            switch line[..<colon].lowercased() {
            case "content-length": length = Int(value) ?? -1
            case "transfer-encoding": isChunked = value.lowercased() == "chunked"
            case "retry-after": retryAfter = Int(value)
            default: break
            }
        }
        guard length >= 0 else { throw .badRequest("a response with an invalid Content-Length") }
        state = isChunked ? .chunked(ChunkedDecoder(bodyBytesMax: .max)) : .length(length)
        return .head(status: status, retryAfter: retryAfter)
    }
}
