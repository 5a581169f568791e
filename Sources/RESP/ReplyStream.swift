import Bytes

/// Parses a server's bytes into reply values, for connections of the control plane.
public struct ReplyStream: ~Copyable {
    private var buffer = ByteBuffer()
    private var framer = ReplyFramer()
    private var scanned = 0
    private let bytesMax: Int

    /// - Parameter bytesMax: largest reply accepted, in bytes.
    public init(bytesMax: Int = 16 << 20) { self.bytesMax = bytesMax }

    /// Appends received bytes.
    public mutating func append(_ bytes: UnsafeRawBufferPointer) { buffer.append(bytes) }

    /// Returns the next complete reply; nil until more bytes arrive.
    ///
    /// - Throws: ``ReplyError`` if the bytes are not RESP or a reply is too large. The connection is unusable then.
    public mutating func next() throws(ReplyError) -> ReplyValue? {
        guard let reply = try completeReply() else { return nil }
        var reader = ReplyReader()
        let value = ReplyValue(reply.span, reader: &reader)
        buffer.consume(reply.count)
        guard let value else { throw ReplyError(.invalidLength) }
        return value
    }

    /// Returns the next complete reply as the server has sent it, where ``next()`` would return its value.
    public mutating func nextEncoded() throws(ReplyError) -> [UInt8]? {
        guard let reply = try completeReply() else { return nil }
        defer { buffer.consume(reply.count) }
        return Array(reply)
    }

    /// The caller consumes the bytes.
    private mutating func completeReply() throws(ReplyError) -> UnsafeBufferPointer<UInt8>? {
        let bytes = buffer.readable
        switch framer.advance(bytes.bindMemory(to: UInt8.self).span, from: scanned) {
        case .incomplete:
            scanned = bytes.count
            guard scanned <= bytesMax else { throw ReplyError(.invalidLength) }
            return nil
        case .malformed(let error): throw error
        case .reply(_, let end):
            scanned = 0
            return UnsafeRawBufferPointer(rebasing: bytes[..<end]).bindMemory(to: UInt8.self)
        }
    }
}
