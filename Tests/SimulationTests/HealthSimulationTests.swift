import Servers
import TestSupport
import Testing

/// An observer with the default timeouts, before a server that suffers random faults with calm times between them.
@Suite("The state of a server in random worlds") struct HealthSimulationTests {
    private enum Fault: CaseIterable {
        case stall, gap, disconnect, crash, deadMachine

        var dropsPackets: Bool { self == .gap || self == .deadMachine }
        /// By when the server must count as unreachable; nil if it never may.
        var noticeMilliseconds: Int? { self == .crash ? 400 : self == .deadMachine ? 5000 : nil }
        var milliseconds: ClosedRange<Int> { self == .disconnect ? 1...1 : self == .gap ? 1...2000 : 1...20_000 }
    }

    private struct Observer: ~Copyable {
        var health = ServerHealth()
        private var askedAt: Int?
        private var dueAt = 0
        private var isConnected = true
        /// The worst case: the kernel does not repeat a lost packet in time.
        private var isPacketLost = false

        mutating func step(_ fault: Fault?, now: Int) {
            if askedAt == nil, now >= dueAt {
                askedAt = now
                isPacketLost = fault?.dropsPackets == true
                health.asked(now: now)
            }
            guard let askedAt else { return }
            if fault == .crash || fault == .disconnect {
                endRound(next: health.connectionClosed() == .retry ? now : now + 250, isConnected: false)
            } else if isPacketLost, now - askedAt >= (isConnected ? 1500 : 1000) {
                _ = health.connectionTimedOut(gapMilliseconds: 3500, now: now)
                endRound(next: now + 100, isConnected: false)
            } else if fault == nil, !isPacketLost {
                health.answered(.working, now: now)
                endRound(next: askedAt + 250, isConnected: true)
            } else if now - askedAt >= 1000 {
                health.replyBecameOverdue()
            }
        }

        private mutating func endRound(next: Int, isConnected: Bool) {
            askedAt = nil
            dueAt = next
            self.isConnected = isConnected
        }
    }

    @Test("a living server always serves, a dead one is noticed, and both recover", arguments: 0..<20) func faults(seed: Int) throws {
        var random = SeededGenerator(seed: UInt64(seed))
        var observer = Observer()
        var now = 0
        observer.step(nil, now: now)
        for _ in 0..<30 {
            let fault = Fault.allCases.randomElement(using: &random) ?? .stall
            let length = Int.random(in: fault.milliseconds, using: &random)
            for elapsed in stride(from: 0, to: length + 4000, by: 50) {
                now += 50
                observer.step(elapsed < length ? fault : nil, now: now)
                let state = observer.health.state
                let isRight = fault.noticeMilliseconds.map { elapsed < $0 || elapsed >= length || state == .unreachable } ?? state.isServing
                if !isRight { try #require(isRight, "\(state) after \(elapsed) of \(length) ms of \(fault)") }
            }
            let state = observer.health.state
            #expect(state == .healthy)
        }
    }
}
