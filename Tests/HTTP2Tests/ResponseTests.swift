import HTTP2
import HTTP2Peer
import Testing

@Suite("HTTP/2 responses") struct ResponseTests {
    private func opened(_ method: String = "GET", window: UInt32 = 65_535) throws -> SessionWorld {
        let world = try SessionWorld(settings: [HTTP2Frame.window(window)])
        world.send(HTTP2Frame.request(1, method, "/x"))
        return world
    }

    @Test("names become lower-case, and values lose the blanks before them")
    func fields() throws {
        let world = try opened()
        world.respond(":status: 200\r\nServer: Mastergate\r\nETag:   \"a:b\"\r\nContent-Type: Text/Plain\r\nContent-Length: 5\r\n\r\nhello")
        let response = world.peer.response(1)
        #expect(
            response.fields == [":status": "200", "server": "Mastergate", "etag": "\"a:b\"", "content-type": "Text/Plain", "content-length": "5"])
        #expect(response.text == "hello" && response.isWhole && world.isClosed == [1])
    }

    @Test("a response without a body ends with its head", arguments: [("HEAD", "200"), ("GET", "304"), ("GET", "204")])
    func bodyless(method: String, status: String) throws {
        let world = try opened(method)
        world.respond(":status: \(status)\r\nContent-Length: 5\r\n\r\n")
        #expect(world.peer.response(1).isWhole && world.peer.response(1).fields["content-length"] == "5")
        #expect(!world.peer.frames.contains { $0.kind == .data })
    }

    @Test("a response may follow a 100, which requests the body")
    func interim() throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.request(1, "PUT", "/x", [("expect", "100-continue"), ("content-length", "2")], ends: false))
        world.respond(":status: 100\r\n\r\n", isLast: false)
        #expect(world.peer.response(1).interim == [100])
        world.send(HTTP2Frame.data(1, Array("ok".utf8)))
        world.respond(":status: 200\r\nContent-Length: 0\r\n\r\n")
        #expect(world.peer.response(1).status == 200 && world.peer.response(1).isWhole)
    }

    @Test("a response that is complete before its request ends the request too")
    func early() throws {
        let world = try SessionWorld()
        world.send(HTTP2Frame.request(1, "PUT", "/x", ends: false))
        world.respond(":status: 401\r\nContent-Length: 2\r\n\r\nno")
        #expect(world.peer.response(1).status == 401 && world.peer.response(1).text == "no")
        // NO_ERROR (RFC 9113, section 8.1)
        #expect(world.peer.response(1).resetCode == 0)
    }

    @Test(
        "an incomplete or invalid response is reset, so that the client notices",
        arguments: ["", ":status: 200\r\nContent-Length: 9\r\n\r\nabc", ":status: 200\r\n\r\nabc", ":status: 200\r\n"])
    func cutShort(text: String) throws {
        let world = try opened()
        world.respond(text, isLast: false)
        world.session.responseEnded(on: 1, isWhole: false)
        world.flush()
        // INTERNAL_ERROR
        #expect(world.peer.response(1).resetCode == 2 && !world.peer.response(1).isWhole)
        #expect(world.peer.goAwayCode == nil)
    }

    @Test("a response without a length ends when it is reported as whole")
    func untilEnd() throws {
        let world = try opened()
        world.respond(":status: 200\r\n\r\nabc", isLast: false)
        #expect(!world.peer.response(1).isWhole)
        world.session.responseEnded(on: 1, isWhole: true)
        world.flush()
        #expect(world.peer.response(1).isWhole && world.peer.response(1).text == "abc")
    }

    @Test("a response waits for the client's window, and only a limited part of it is buffered")
    func slowReader() throws {
        let world = try opened(window: 10)
        let body = String(repeating: "b", count: 200_000)
        let text = ":status: 200\r\nContent-Length: 200000\r\n\r\n" + body
        var taken = world.respond(text)
        #expect(taken < 70_000 && world.peer.response(1).body.count == 10)
        #expect(world.session.waitingBytes(on: 1) <= 64 << 10)
        world.send(HTTP2Frame.grant(1, 1 << 20) + HTTP2Frame.grant(0, 1 << 20))
        var rounds = 0
        while taken < text.utf8.count, rounds < 100 {
            #expect(world.roomCount > rounds)
            taken += world.respond(String(decoding: Array(text.utf8).dropFirst(taken), as: UTF8.self))
            rounds += 1
        }
        #expect(world.peer.response(1).text == body && world.peer.response(1).isWhole)
    }

    @Test(
        "a response ends with its last byte, also if that fills the buffer", arguments: [65_535, 65_536, 65_537, 131_071, 131_072, 196_608],
        [65_535, 1 << 20] as [UInt32])
    func fullBuffer(count: Int, window: UInt32) throws {
        let world = try opened(window: window)
        let text = ":status: 200\r\nContent-Length: \(count)\r\n\r\n" + String(repeating: "b", count: count)
        var taken = 0
        var rounds = 0
        while taken < text.utf8.count, rounds < 100 {
            taken += world.respond(String(decoding: Array(text.utf8).dropFirst(taken), as: UTF8.self))
            world.send(HTTP2Frame.grant(1, 1 << 18) + HTTP2Frame.grant(0, 1 << 18))
            rounds += 1
        }
        #expect(world.peer.response(1).body.count == count && world.peer.response(1).isWhole)
        #expect(world.isClosed == [1])
    }
}
