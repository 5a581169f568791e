import Bytes
import TestSupport
import Testing

@testable import EventLoop

@Suite("Connections to one of several addresses", .exclusive) struct DialerTests {
    private func address(_ host: String, _ port: UInt16) throws -> SocketAddress { SocketAddress(try #require(IPAddress(host)), port: port) }

    @Test("a blocking stream gets past a silent and a refusing address") func blocking() throws {
        let silent = try FullListener()
        let listening = try ListeningSocket(on: address("127.0.0.1", 0))
        let useless = [silent.address, try address("127.0.0.2", listening.address.port)]
        try withExtendedLifetime((silent, listening)) {
            #expect(throws: IOError.self) { try BlockingStream(anyOf: useless, timeoutMilliseconds: 1) }
            try BlockingStream(anyOf: useless + [listening.address], timeoutMilliseconds: 60_000).write([1])
        }
    }

    @Test(
        "an address leads to a listener that is bound to it, or to all addresses of its family",
        arguments: [
            ("127.0.0.1", "127.0.0.1", true), ("127.0.0.2", "127.0.0.1", false), ("127.0.0.2", "0.0.0.0", true), ("0.0.0.0", "127.0.0.1", true),
            ("::1", "0.0.0.0", false), ("::1", "::", true),
        ])
    func listener(target: String, bound: String, leads: Bool) throws {
        #expect(try address(target, 6379).leads(to: address(bound, 6379)) == leads)
        #expect(try !address(target, 6380).leads(to: address(bound, 6379)))
    }

    @Test("every path of a file leads to it", arguments: [("/dev//null", true), ("/proc/self/root/dev/null", true), ("/dev/zero", false)])
    func unixListener(path: String, leads: Bool) throws {
        let listener = try #require(SocketAddress(unixPath: "/dev/null"))
        #expect(SocketAddress(unixPath: path)?.leads(to: listener) == leads)
    }
}
