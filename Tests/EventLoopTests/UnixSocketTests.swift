import Bytes
import CLibevent
import Glibc
import TestSupport
import Testing

@testable import EventLoop

@Suite("Unix sockets", .exclusive) struct UnixSocketTests {
    private let folder: TemporaryFolder
    private let loop: EventLoop

    init() throws {
        folder = try TemporaryFolder(prefix: "mastergate-test")
        loop = try EventLoop()
    }

    private var path: String { "\(folder.path)/s" }

    private func listen(mode: Int = 0o770, _ accepted: @escaping (AcceptedSocket) -> Void = { $0.refuse(with: []) }) throws -> Listener {
        try Listener(loop, on: #require(SocketAddress(unixPath: path)), unixMode: mode, accepted: accepted)
    }

    private func mode() -> mode_t? {
        var status = stat()
        return lstat(path, &status) == 0 ? status.st_mode : nil
    }

    @Test("an address is a path that fits the system's limit") func anAddressIsAPathThatFitsTheSystemsLimit() throws {
        let address = try #require(SocketAddress(unixPath: "/run/s"))
        #expect(address.description == "unix:/run/s")
        #expect(address.ip == nil && address.port == 0)
        #expect(address == SocketAddress(unixPath: "/run/s"))
        let longest = "/" + String(repeating: "x", count: 106)
        let length = try #require(SocketAddress(unixPath: longest)).withPointer { pointer, length in
            pointer.withMemoryRebound(to: sockaddr_un.self, capacity: 1) { un in
                withUnsafeBytes(of: un.pointee.sun_path) { $0.firstIndex(of: 0) }
            }
        }
        #expect(length == 107)
        #expect(SocketAddress(unixPath: longest + "x") == nil)
        #expect(SocketAddress(unixPath: "relative") == nil)
    }

    @Test("a peer has no address and is shown as 'unix'") func aPeerHasNoAddressAndIsShownAsUnix() throws {
        var accepted: AcceptedSocket?
        let listener = try listen { accepted = $0 }
        #expect(listener.address.unixPath == path)
        let peer = try BlockingStream(listener.address, timeoutMilliseconds: 2000)
        while accepted == nil { loop.turn() }
        let address = try #require(accepted).peer
        #expect(address.ip == nil)
        #expect(address.description == "unix")
        #expect(Set([address, address]).count == 1)
        let recorder = Recorder()
        let socket = try #require(accepted).socket(on: loop, delegate: recorder)
        try peer.write(Array("hello".utf8))
        while recorder.received.isEmpty { loop.turn() }
        socket.send(recorder.received)
        loop.turn(waiting: false)
        #expect(try peer.read() == Array("hello".utf8))
    }

    @Test("the socket file has the given mode and is removed with the listener") func theSocketFileHasTheGivenModeAndIsRemovedWithTheListener() throws
    {
        var listener: Listener? = try listen(mode: 0o640)
        #expect(mode() == S_IFSOCK | 0o640)
        _ = listener
        listener = nil
        #expect(mode() == nil)
    }

    @Test("the socket file of a dead process is replaced") func theSocketFileOfADeadProcessIsReplaced() throws {
        let address = try #require(SocketAddress(unixPath: path))
        let dead = mg_socket(AF_UNIX)
        #expect(address.withPointer { mg_bind(dead, $0, $1) } == 0)
        close(dead)
        #expect(mode() != nil)
        let listener = try listen()
        _ = try BlockingStream(listener.address, timeoutMilliseconds: 2000)
    }

    @Test("a socket that somebody listens on is left alone") func aSocketThatSomebodyListensOnIsLeftAlone() throws {
        let first = try listen()
        let error = #expect(throws: IOError.self) { try listen() }
        #expect(error?.description == "listen on unix:\(path): in use by another process")
        _ = try BlockingStream(first.address, timeoutMilliseconds: 2000)
    }

    @Test("a file that is not a socket is left alone") func aFileThatIsNotASocketIsLeftAlone() throws {
        try folder.write("precious", to: "s")
        let error = #expect(throws: IOError.self) { try listen() }
        #expect(error?.detail == "something that is no socket stands there")
        #expect(try folder.read("s") == "precious")
    }

    @Test("a socket file that meanwhile belongs to another process is not removed") func aSocketFileOfAnotherProcessIsNotRemoved() throws {
        var listener: Listener? = try listen()
        unlink(path)
        try folder.write("another's", to: "s")
        _ = listener
        listener = nil
        #expect(try folder.read("s") == "another's")
    }
}
