import Bytes
import Glibc
import TestSupport
import Testing

@testable import EventLoop

@Suite("TCP keepalive", .exclusive) struct KeepAliveTests {
    @Test("a silent client is probed after 15 s, and given up after ten minutes") func clients() throws {
        let listening = try ListeningSocket(on: SocketAddress(try #require(IPAddress("127.0.0.1")), port: 0))
        func option(_ name: Int32) -> Int32 {
            var value: Int32 = 0
            var length = socklen_t(MemoryLayout<Int32>.size)
            #expect(getsockopt(listening.fd, Int32(IPPROTO_TCP), name, &value, &length) == 0)
            return value
        }
        let idleSeconds = option(TCP_KEEPIDLE)
        let probingSeconds = option(TCP_KEEPINTVL) * option(TCP_KEEPCNT)
        #expect(idleSeconds == 15 && idleSeconds + probingSeconds == 600)
    }
}
