import Bytes
import TestSupport
import Testing

@testable import EventLoop

/// A carrier with room for a given number of bytes.
private final class Carrier: StreamCarrier {
    var room: Int
    var taken: [UInt8] = []
    var wantedInput = 0
    var closings = 0

    init(room: Int) { self.room = room }

    func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = min(room, bytes.count)
        room -= count
        taken += bytes.prefix(count)
        return count
    }

    func wantsInput() { wantedInput += 1 }
    func carriedClosed() { closings += 1 }
}

@Suite("Sockets on a carrier instead of a descriptor", .exclusive) struct CarriedSocketTests {
    private let loop: EventLoop
    private let recorder = Recorder()

    init() throws { loop = try EventLoop() }

    private func socket(_ carrier: Carrier) -> StreamSocket { StreamSocket(loop, carrier: carrier, peer: nil, delegate: recorder) }

    private func receive(_ text: String, _ socket: StreamSocket) -> Bool { Array(text.utf8).withUnsafeBytes { socket.receive(carried: $0) } }

    @Test("output is offered at the end of the turn, and the rest once there is room")
    func output() {
        let carrier = Carrier(room: 3)
        let socket = socket(carrier)
        socket.watermarkBytes = 1
        socket.send(Array("hello".utf8))
        #expect(carrier.taken.isEmpty)
        loop.turn(waiting: false)
        #expect(carrier.taken == Array("hel".utf8) && socket.unsentBytes == 2 && recorder.events.isEmpty)
        // The carrier is not offered anything before it has room.
        carrier.room = 100
        socket.send(Array("!".utf8))
        loop.turn(waiting: false)
        #expect(carrier.taken.count == 3)
        socket.carrierHasRoom()
        #expect(carrier.taken == Array("hello!".utf8) && socket.unsentBytes == 0 && recorder.events == ["drained"])
    }

    @Test("input is refused while reading is paused, and the carrier is told when it resumes")
    func input() {
        let carrier = Carrier(room: 0)
        let socket = socket(carrier)
        #expect(receive("a", socket))
        socket.pauseReading()
        #expect(!receive("b", socket) && !socket.hasPeerLeftUnread)
        socket.resumeReading()
        #expect(carrier.wantedInput == 1 && receive("c", socket) && recorder.received == Array("ac".utf8))
    }

    @Test("the socket closes once all output is taken, and tells the carrier once unless the carrier closed it")
    func closing() {
        let carrier = Carrier(room: 2)
        let finishing = socket(carrier)
        finishing.send(Array("bye".utf8))
        finishing.finish(lingering: true)
        loop.turn(waiting: false)
        #expect(carrier.closings == 0 && !receive("x", finishing))
        carrier.room = 1
        finishing.carrierHasRoom()
        #expect(carrier.closings == 1 && finishing.isClosed && carrier.taken == Array("bye".utf8))
        let other = socket(carrier)
        other.closeCarried()
        loop.turn(waiting: false)
        #expect(carrier.closings == 1 && recorder.events == ["closed: closed here", "closed: closed here"])
        let aborted = socket(carrier)
        aborted.abort()
        #expect(carrier.closings == 2)
    }
}
