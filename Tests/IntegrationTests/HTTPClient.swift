import Bytes
import EventLoop
import LocalCluster

/// A simple blocking HTTP/1.1 client with one persistent connection.
final class HTTPClient {
    struct Response {
        var status: Int
        /// Field values by lower-case name.
        var fields: [String: String]
        var body: [UInt8]
        var text: String { String(decoding: body, as: UTF8.self) }
    }

    private let stream: BlockingStream
    private var buffer: [UInt8] = []

    /// - Throws: ``IOError`` if the connection fails.
    init(_ address: SocketAddress, timeoutMilliseconds: Int = 10_000) throws {
        stream = try BlockingStream(address, timeoutMilliseconds: timeoutMilliseconds)
    }

    init(over stream: BlockingStream) { self.stream = stream }

    /// - Throws: ``IOError`` if the connection fails.
    convenience init(port: UInt16, timeoutMilliseconds: Int = 10_000) throws {
        guard let ip = IPAddress("127.0.0.1") else { throw IOError("connect", detail: "no loopback") }
        try self.init(SocketAddress(ip, port: port), timeoutMilliseconds: timeoutMilliseconds)
    }

    /// Sends a request and reads its response.
    func request(_ method: String, _ target: String, fields: [String: String] = [:], body: [UInt8] = []) throws -> Response {
        var head = "\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n"
        for (name, value) in fields { head += "\(name): \(value)\r\n" }
        if !body.isEmpty || method == "POST" || method == "PUT" { head += "Content-Length: \(body.count)\r\n" }
        try stream.write(Array((head + "\r\n").utf8) + body)
        return try response(hasBody: method != "HEAD")
    }

    func get(_ target: String) throws -> Response { try request("GET", target) }

    /// Sends raw text, which need not be valid HTTP.
    func send(_ text: String) throws { try stream.write(Array(text.utf8)) }

    /// Sends raw bytes.
    func send(bytes: [UInt8]) throws { try stream.write(bytes) }

    /// Closes the sending direction. Responses can still be read.
    func endSending() { stream.shutdownWriting() }

    /// Returns whatever arrives next, after at most one read.
    func readSome() throws -> [UInt8] {
        if buffer.isEmpty { try fill() }
        defer { buffer = [] }
        return buffer
    }

    /// Reads a chunked body after a response's head, up to its end.
    func chunks() throws -> [UInt8] {
        var body: [UInt8] = []
        while true {
            let count = try Int(readLine(), radix: 16) ?? 0
            while buffer.count < count + 2 { try fill() }
            body += buffer[..<count]
            buffer.removeFirst(count + 2)
            if count == 0 { return body }
        }
    }

    private func readLine() throws -> String {
        while true {
            if let end = buffer.firstIndex(of: ASCII.lineFeed) {
                defer { buffer.removeFirst(end + 1) }
                return String(decoding: buffer[..<end].filter { $0 != ASCII.carriageReturn }, as: UTF8.self)
            }
            try fill()
        }
    }

    /// Reads the next response.
    func response(hasBody: Bool = true) throws -> Response {
        let head = try readHead().split(separator: "\r\n")
        let words = (head.first ?? "").split(separator: " ")
        var fields: [String: String] = [:]
        for line in head.dropFirst() {
            let parts = line.split(separator: ":", maxSplits: 1)
            if parts.count == 2 { fields[parts[0].lowercased()] = String(parts[1].drop { $0 == " " }) }
        }
        let length = hasBody ? fields["content-length"].flatMap(Int.init) ?? 0 : 0
        while buffer.count < length { try fill() }
        let body = Array(buffer[..<length])
        buffer.removeFirst(length)
        return Response(status: words.count > 1 ? Int(words[1]) ?? 0 : 0, fields: fields, body: body)
    }

    private func readHead() throws -> String {
        let end = Array("\r\n\r\n".utf8)
        var searched = 0
        while true {
            while searched + 4 <= buffer.count {
                if buffer[searched..<(searched + 4)].elementsEqual(end) {
                    let head = String(decoding: buffer[..<searched], as: UTF8.self)
                    buffer.removeFirst(searched + 4)
                    return head
                }
                searched += 1
            }
            try fill()
        }
    }

    private func fill() throws {
        let bytes = try stream.read(bytesMax: 1 << 20)
        if bytes.isEmpty { throw IOError("read", detail: "the connection was closed") }
        buffer += bytes
    }
}

extension MastergateProcess {
    /// Returns an HTTP client connected to the gateway.
    func http(timeoutMilliseconds: Int = 30_000) throws -> HTTPClient { try HTTPClient(port: httpPort, timeoutMilliseconds: timeoutMilliseconds) }

    /// Returns a page of the admin port.
    func admin(_ path: String) throws -> HTTPClient.Response { try HTTPClient(port: adminPort).get(path) }
}
