import HTTP1
import HTTP2
import HTTP2Peer
import Testing

@Suite("HTTP/2 requests") struct RequestTests {
    @Test("the fields of a request mean what they do in HTTP/1.1, and the authority is its Host", arguments: [Int.max, 1, 7])
    func request(pieceBytes: Int) throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.request(1, "/GET/a?x=1", [("accept", "*/*"), ("te", "trailers"), ("x-real-ip", "::1")]), pieceBytes: pieceBytes)
        let request = try #require(world.requests[1])
        let (head, bytes) = (request.head, request.bytes)
        let places = [head.target, head.host, head.accept, head.field("X-Real-IP", in: bytes.span)]
        #expect(places.map(request.text) == ["/GET/a?x=1", "localhost", "*/*", "::1"])
        #expect(head.method == .get && head.version == .http2 && !head.declaresBody && !head.keepAlive && request.problem == nil)
        world.send(HTTP2Frame.request(3, "/", [("authorization", "a"), ("authorization", "b")]))
        #expect(world.requests[3]?.problem?.status == 400)
    }

    @Test("Host replaces a missing authority, and must not contradict one")
    func host() throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.head(1, [(":method", "GET"), (":scheme", "http"), (":path", "/"), ("host", "h")]))
        world.send(HTTP2Frame.request(3, "/", [("host", "LocalHost")]))
        #expect([1, 3].map { world.requests[$0].flatMap { $0.text($0.head.host) } } == ["h", "localhost"])
        world.send(HTTP2Frame.request(5, "/", [("host", "other")]))
        #expect(world.requests[5] == nil && world.peer.response(5).resetCode == 1)
    }

    @Test("a body is passed on as it is, with or without a declared length; trailers are ignored", arguments: [Int.max, 1, 5])
    func bodies(pieceBytes: Int) throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.request(1, "PUT", "/SET/a", [("content-length", "5")], ends: false), pieceBytes: pieceBytes)
        world.send(HTTP2Frame.data(1, Array("ab".utf8), ends: false) + HTTP2Frame.data(1, Array("cde".utf8)))
        #expect(world.bodies[1] == "abcde." && world.requests[1]?.head.contentLength == 5)
        world.send(HTTP2Frame.request(3, "PUT", "/SET/a", ends: false))
        world.send(HTTP2Frame.data(3, Array("0123456789abcdefg".utf8), ends: false))
        world.send(HTTP2Frame.head(3, [("x-sum", "1")]))
        #expect(world.bodies[3] == "0123456789abcdefg." && world.requests[3]?.head.declaresBody == true)
    }

    static let malformedHeads: [(String, [(String, String)])] = {
        let usual = [(":method", "GET"), (":scheme", "http"), (":authority", "h"), (":path", "/")]
        return [
            ("no method", Array(usual.dropFirst())), ("no path", Array(usual.dropLast())), ("no scheme", usual.filter { $0.0 != ":scheme" }),
            ("a pseudo-header field twice", usual + [(":path", "/b")]), ("an unknown one", usual + [(":protocol", "websocket")]),
            ("one of a response", usual + [(":status", "200")]), ("one behind fields", [("a", "b")] + usual),
            ("a path that is no path", usual.dropLast() + [(":path", "GET/a")]), ("an empty path", usual.dropLast() + [(":path", "")]),
            ("a line end in the path", usual.dropLast() + [(":path", "/a HTTP/1.1\r\nX: y")]),
            ("a space in the path", usual.dropLast() + [(":path", "/a b")]),
            ("a line end in the method", [(":method", "GET / HTTP/1.1\r\n\r\nGET")] + usual.dropFirst()),
            ("a line end in the authority", [(":method", "GET"), (":scheme", "http"), (":authority", "h\r\nX: y"), (":path", "/")]),
            ("credentials in the authority", [(":method", "GET"), (":scheme", "http"), (":authority", "u:p@h"), (":path", "/")]),
            ("a line end in a value", usual + [("x", "a\r\nauthorization: b")]), ("a line feed in a value", usual + [("x", "a\nb")]),
            ("a NUL in a value", usual + [("x", "a\0b")]), ("a line end in a name", usual + [("x\r\ny", "a")]),
            ("a colon in a name", usual + [("x: y", "a")]),
            ("a capital in a name", usual + [("Accept", "a")]), ("an empty name", usual + [("", "a")]), ("a space in a name", usual + [("a b", "a")]),
            ("Connection", usual + [("connection", "close")]), ("Transfer-Encoding", usual + [("transfer-encoding", "chunked")]),
            ("Upgrade", usual + [("upgrade", "websocket")]), ("Keep-Alive", usual + [("keep-alive", "1")]), ("TE", usual + [("te", "gzip")]),
            ("two lengths", usual + [("content-length", "0"), ("content-length", "0")]),
            ("a length that is none", usual + [("content-length", "+0")]),
            ("a length without a body", usual + [("content-length", "5")]), ("a tunnel", [(":method", "CONNECT"), (":authority", "h:1")]),
        ]
    }()

    @Test("a malformed request is reset and not passed on", arguments: malformedHeads)
    func malformed(_ what: String, _ fields: [(String, String)]) throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.head(1, fields))
        #expect(world.requests[1] == nil, "\(what)")
        #expect(world.peer.response(1).resetCode == 1 || world.peer.goAwayCode == 1, "\(what)")
        // Other streams are not affected.
        if world.peer.goAwayCode == nil {
            world.send(HTTP2Frame.request(3, "/"))
            #expect(world.requests[3] != nil)
        }
    }

    @Test("a body that is longer or shorter than declared never counts as complete")
    func lengths() throws {
        let world = try SessionWorld()
        world.send(
            HTTP2Frame.request(1, "PUT", "/SET/a", [("content-length", "3")], ends: false) + HTTP2Frame.data(1, Array("abcGET /FLUSHALL".utf8)))
        #expect(world.bodies[1]?.hasSuffix(".") != true && world.peer.response(1).resetCode == 1)
        // Not even if everything that was declared has already arrived.
        world.send(
            HTTP2Frame.request(5, "PUT", "/SET/a", [("content-length", "3")], ends: false) + HTTP2Frame.data(5, Array("abc".utf8), ends: false))
        #expect(world.bodies[5] == "abc")
        world.send(HTTP2Frame.data(5, Array("d".utf8)))
        #expect(world.bodies[5]?.hasSuffix(".") == false && world.peer.response(5).resetCode == 1)
        world.send(
            HTTP2Frame.request(7, "PUT", "/SET/a", [("content-length", "3")], ends: false) + HTTP2Frame.data(7, Array("abc".utf8), ends: false))
        world.send(HTTP2Frame.data(7, []))
        #expect(world.bodies[7] == "abc.")
        world.send(HTTP2Frame.request(9, "PUT", "/SET/a", [("content-length", "3")], ends: false) + HTTP2Frame.data(9, Array("ab".utf8)))
        #expect(world.bodies[9] == "ab" && world.peer.response(9).resetCode == 1)
    }

    @Test("a head above a limit is refused, and no more of it is kept")
    func tooLarge() throws {
        let world = try SessionWorld { ($0.head.headBytesMax, $0.head.requestLineBytesMax, $0.head.headerCountMax) = (2000, 1000, 9) }
        world.send(HTTP2Frame.request(1, "/GET/a", Array(repeating: ("x", String(repeating: "a", count: 500)), count: 5)))
        world.send(HTTP2Frame.request(3, "/\(String(repeating: "a", count: 3000))"))
        world.send(HTTP2Frame.request(5, "/GET/a", Array(repeating: ("x", "a"), count: 10)))
        #expect([1, 3, 5].map { world.requests[$0]?.problem?.status } == [431, 414, 431])
        #expect(world.requests.values.allSatisfy { $0.bytes.count <= 2000 })
    }

    @Test("the client may send as much as was processed, per stream and in total")
    func windows() throws {
        let world = try SessionWorld { $0.streamWindowBytes = 1000 }
        world.send(HTTP2Frame(.settings, flags: HTTP2Frame.acknowledges).bytes)
        world.consumes = false
        world.send(HTTP2Frame.request(1, "PUT", "/SET/a", ends: false) + HTTP2Frame.data(1, [UInt8](repeating: 1, count: 1000), ends: false))
        #expect(!world.peer.frames.contains { $0.kind == .windowUpdate && $0.stream == 1 })
        world.session.consumed(1000, of: 1)
        world.flush()
        #expect(world.peer.frames.contains { $0 == HTTP2Frame(.windowUpdate, stream: 1, HTTP2Frame.word(1000)) })
        world.send(HTTP2Frame.data(1, [UInt8](repeating: 1, count: 1001), ends: false))
        // FLOW_CONTROL_ERROR
        #expect(world.peer.response(1).resetCode == 3 || world.peer.goAwayCode == 3)
    }
}
