import EventLoop
import HTTP1

/// What a port of Mastergate has answered to one request.
package struct HTTPAnswer {
    package let status: Int
    package let text: String

    /// Sends the request, and blocks until its answer is complete.
    ///
    /// - Throws: ``IOError`` if the connection fails, or the port speaks no HTTP.
    package init(to method: String, _ target: String, token: String? = nil, on stream: BlockingStream) throws {
        let login: String = token.map { "Authorization: Bearer \($0)\r\n" } ?? ""
        try stream.write(Array("\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n\(login)Content-Length: 0\r\n\r\n".utf8))
        var reader: ResponseReader = ResponseReader()
        var status: Int = 0
        var body: [UInt8] = []
        while case let event = try Self.next(of: &reader), event != .end {
            switch event {
            case .head(let code, _): status = code
            case .body(let bytes): body += bytes
            default:
                let bytes: [UInt8] = try stream.read(bytesMax: 1 << 20)
                guard !bytes.isEmpty else { throw IOError("read", detail: "the connection was closed") }
                bytes.withUnsafeBytes { reader.append($0) }
            }
        }
        self.status = status
        text = String(decoding: body, as: UTF8.self)
    }

    private static func next(of reader: inout ResponseReader) throws(IOError) -> ResponseReader.Event? {
        do { return try reader.next() } catch { throw IOError("read", detail: "the answer is no HTTP") }
    }
}
