import CLibevent
import Glibc
import TestSupport
import Testing

@testable import EventLoop

@Suite("Input that goes to another socket unread", .exclusive) struct SplicingTests {
    /// Passes on so many bytes, by splicing where it can.
    private final class Relay: StreamSocketDelegate {
        let target: StreamSocket
        var left: Int
        var splicedBytes = 0
        var rest: [UInt8] = []

        init(_ count: Int, to target: StreamSocket) { (left, self.target) = (count, target) }

        func spliceTarget(of socket: StreamSocket) -> SpliceTarget? { SpliceTarget(target, byteCount: left) }
        func stream(_ socket: StreamSocket, spliced count: Int) { (left, splicedBytes) = (left - count, splicedBytes + count) }
        func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
            target.sendNow(UnsafeRawBufferPointer(rebasing: bytes.prefix(left)))
            rest += bytes.dropFirst(left)
            left = max(0, left - bytes.count)
        }
        func streamOpened(_ socket: StreamSocket) {}
        func streamReachedEnd(_ socket: StreamSocket) {}
        func streamDrained(_ socket: StreamSocket) {}
        func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {}
    }

    private let loop: EventLoop
    private let bytes = (0..<100_000).map { UInt8(truncatingIfNeeded: $0 % 251) }

    init() throws {
        SystemLimits.ignoreBrokenPipes()
        loop = try EventLoop()
        loop.splice(from: 1000)
    }

    /// Returns a socket of the loop that takes little at a time if it is `narrow`, and its peer, which does not block.
    private func pair(isNarrow: Bool = false) -> (socket: StreamSocket, peer: Int32) {
        var ends: [Int32] = [-1, -1]
        socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue), 0, &ends)
        if isNarrow { _ = mg_set_option(ends[0], SOL_SOCKET, SO_SNDBUF, 4096) }
        return (StreamSocket(loop, accepted: ends[0], delegate: Recorder()), ends[1])
    }

    /// Sends the bytes and three more through a new source. Returns what `peer` gets.
    private func pass(by relay: Relay, to peer: Int32) -> [UInt8] {
        let source = pair()
        defer { close(source.peer) }
        source.socket.handOver(to: relay)
        #expect(write(source.peer, bytes + [1, 2, 3], bytes.count + 3) == bytes.count + 3)
        var (received, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 64 << 10))
        for _ in 0..<1000 {
            loop.turn(waiting: false)
            let count = read(peer, &buffer, buffer.count)
            received += buffer.prefix(max(0, count))
        }
        withExtendedLifetime(source.socket) {}
        return received
    }

    @Test("exactly the named bytes arrive, in order, also at a target that takes only some of them", arguments: [false, true])
    func inOrder(isNarrow: Bool) {
        let target = pair(isNarrow: isNarrow)
        defer { close(target.peer) }
        let relay = Relay(bytes.count, to: target.socket)
        #expect(pass(by: relay, to: target.peer) == bytes)
        #expect(relay.rest == [1, 2, 3])
        #expect(relay.splicedBytes > 0 && (relay.splicedBytes == bytes.count) != isNarrow)
    }

    @Test("they never overtake what waits in the target's output") func waitingOutput() {
        let target = pair()
        defer { close(target.peer) }
        target.socket.send([9])
        #expect(pass(by: Relay(bytes.count, to: target.socket), to: target.peer) == [9] + bytes)
    }

    @Test("what was meant for a broken target never reaches the next one") func brokenTarget() {
        let (broken, next) = (pair(), pair())
        defer { close(next.peer) }
        broken.socket.pauseReading()
        close(broken.peer)
        let first = Relay(bytes.count - 7, to: broken.socket)
        _ = pass(by: first, to: -1)
        #expect(broken.socket.isClosed && first.rest.count == 10)
        #expect(pass(by: Relay(bytes.count, to: next.socket), to: next.peer) == bytes)
    }
}
