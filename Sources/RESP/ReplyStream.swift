import Bytes

/// Parses a server's bytes into reply values, for connections of the control plane.
public struct ReplyStream: ~Copyable {
    private var buffer = ByteBuffer()
    private var framer = ReplyFramer()
    private var scanned = 0
    private let bytesMax: Int

    /// - Parameter bytesMax: largest reply accepted, in bytes.
    public init(bytesMax: Int = 16 << 20) { self.bytesMax = bytesMax }

    public mutating func append(_ bytes: UnsafeRawBufferPointer) { buffer.append(bytes) }

    /// Returns the next complete reply; nil until more bytes arrive.
    ///
    /// - Throws: ``ReplyError`` if the bytes are not RESP or a reply is too large. The connection is unusable then.
    public mutating func next() throws(ReplyError) -> ReplyValue? {
        guard let byteCount = try completeReplyBytes() else { return nil }
        let value = buffer.withSpan { ReplyValue($0.extracting(0..<byteCount)) }
        buffer.consume(byteCount)
        guard let value else { throw ReplyError(.invalidLength) }
        return value
    }

    /// Returns the next complete reply as the server has sent it, where ``next()`` would return its value.
    public mutating func nextEncoded() throws(ReplyError) -> [UInt8]? {
        guard let byteCount = try completeReplyBytes() else { return nil }
        defer { buffer.consume(byteCount) }
        return buffer.withSpan { [UInt8]($0.extracting(0..<byteCount)) }
    }

    /// Returns the length of the next reply; nil if it is incomplete. The caller consumes the bytes.
    private mutating func completeReplyBytes() throws(ReplyError) -> Int? {
        switch buffer.withSpan({ framer.advance($0, from: scanned) }) {
        case .incomplete:
            scanned = buffer.count
            guard scanned <= bytesMax else { throw ReplyError(.invalidLength) }
            return nil
        case .malformed(let error): throw error
        case .reply(_, let end):
            scanned = 0
            return end
        }
    }
}
