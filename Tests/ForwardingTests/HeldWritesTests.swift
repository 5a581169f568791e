import RESP
import Testing

@testable import Forwarding

@Suite("Writes of callers that give up") struct HeldWritesTests {
    private let write = CommandWriter.encode("INCR", "n")
    private let read = CommandWriter.encode("GET", "n")

    private func abandoned(_ arrivals: [(time: Int, bytes: [UInt8])], at now: Int, lacksMaster: Bool = true) -> Int? {
        var held = HeldWrites()
        for (time, bytes) in arrivals { held.arrived(bytes.count, now: time, patience: 1000) }
        if lacksMaster { held.lackedMaster() }
        let input = arrivals.flatMap(\.bytes)
        return held.abandonedBytes(of: input.span, hasReturned: false, now: now, patience: 1000, .standard)
    }

    @Test("each write counts from its own arrival") func ownArrival() {
        let arrivals = [(0, read), (300, write), (900, write)]
        #expect(
            [1299, 1300, 1899, 1900].map { abandoned(arrivals, at: $0) } == [nil, 1, 1, 2].map { $0.map { read.count + $0 * write.count } })
    }

    @Test("reads, blocking commands and writes at a slow master go on waiting") func others() {
        #expect(abandoned([(0, read + CommandWriter.encode("BLPOP", "jobs", "0"))], at: 5000) == nil)
        #expect(abandoned([(0, write)], at: 5000, lacksMaster: false) == nil)
    }

    @Test("an outage counts for the input that has arrived before it", arguments: [(50, false), (150, true)])
    func outage(at time: Int, isAbandoned: Bool) {
        var held = HeldWrites()
        held.lackedMaster(at: 50)
        held.arrived(write.count, now: 100, patience: 1000)
        held.lackedMaster(at: time)
        #expect(held.abandonedBytes(of: write.span, hasReturned: false, now: 5000, patience: 1000, .standard) == (isAbandoned ? write.count : nil))
    }

    @Test("an EXEC stands for the writes that are queued") func commit() {
        let exec = CommandWriter.encode("EXEC")
        #expect(abandoned([(0, exec)], at: 1000) == exec.count)
    }

    @Test("a write that has returned from a lost link counts from when it was sent") func returned() {
        var held = HeldWrites()
        held.returned([.resend(write)], sentAt: 0, .standard)
        #expect([999, 1000].map { held.abandonedBytes(of: Span(), hasReturned: true, now: $0, patience: 1000, .standard) } == [nil, 0])
    }

    @Test("a library is known by its name, and Redisson by its greeting") func libraries() {
        let named = [("SE.Redis", "2.8"), ("GlideJava", "2"), ("redis-rs", "1.0.0"), ("redis-rs", "0.32.0"), ("redis-py", "7")]
        #expect(named.map { ClientLibrary(name: Array($0.utf8), version: Array($1.utf8)).patienceMilliseconds } == [4500, 175, 425, nil, nil])
        let (login, ping) = (CommandWriter.encode("AUTH", "p"), CommandWriter.encode("PING"))
        let found = [login + ping, read + ping, CommandWriter.encode("ping"), login].map { ClientLibraries().unnamed(sending: $0.span) }
        #expect(found.map { $0?.patienceMilliseconds } == [2700, nil, nil, nil] && found.map { $0 == nil } == [false, false, false, true])
    }
}
