import EventLoop
import Glibc
import LocalCluster
import RESP

extension LocalShards {
    func showFailover(_ proxy: MastergateProcess, isLed: Bool) throws {
        var watch = try ShardWatch(keys: keys(prefix: "demo:"), respPort: proxy.respPort)
        try watch.write(milliseconds: 500)
        let (victim, heir) = (nodes[1], nodes[1 + Self.masterCount])
        if isLed { Demo.say("\nMastergate leads the failover, with the votes of the other masters.") }
        Demo.say("\n+0 ms\tkill -9 \(victim.name) (127.0.0.1:\(victim.port)), a master")
        watch.begin()
        victim.process?.signal(SIGKILL)
        try Patience.wait("the end of \(victim.name)", seconds: 5) { victim.process?.isRunning != true }
        try watch.writeUntilAnswered(writer: 1, seconds: 40)
        Demo.say("+\(watch.milliseconds) ms\tfirst write acknowledged by its replica \(heir.name) (127.0.0.1:\(heir.port))")
        try watch.write(milliseconds: 500)
        Demo.say("\nLongest wait for a write, each master with a client of its own:")
        for (index, wait) in watch.longestWaits.enumerated() {
            Demo.say("  \(nodes[index].name)\t\(wait) ms\(index == 1 ? "\tkilled" : "")")
        }
        Demo.say("Writes: \(watch.acknowledged) acknowledged, \(watch.unknown) with unknown outcome, \(watch.refused) refused.")
        Demo.say(LostWrites.line(watch.lost))
    }
}

/// Writes through the proxy with one client for each master, and measures how long each waits.
struct ShardWatch {
    private struct Writer {
        let key: String
        let client: RESPClient
        var sentAt = 0
        /// When the last acknowledged write was sent.
        var acknowledgedSentAt = 0
        var longestWait = 0
        var lost = LostWrites()
    }

    private var writers: [Writer]
    private var startedAt = 0
    private(set) var acknowledged = 0
    private(set) var refused = 0
    /// Writes of which nobody knows whether they ran.
    private(set) var unknown = 0

    init(keys: [String], respPort: UInt16) throws {
        writers = try keys.map { Writer(key: $0, client: try RESPClient(port: respPort)) }
        for index in writers.indices { try send(index) }
    }

    var lost: Int { writers.reduce(0) { $0 + $1.lost.count } }

    /// The time since ``begin()``.
    var milliseconds: Int { (MonotonicClock.nowMicroseconds() - startedAt) / 1000 }

    /// The longest wait of each writer since ``begin()``, in milliseconds.
    var longestWaits: [Int] { writers.map { $0.longestWait / 1000 } }

    mutating func begin() {
        startedAt = MonotonicClock.nowMicroseconds()
        for index in writers.indices { writers[index].longestWait = 0 }
    }

    mutating func write(milliseconds: Int) throws {
        let end = MonotonicClock.nowMicroseconds() + milliseconds * 1000
        while MonotonicClock.nowMicroseconds() < end { try turn() }
    }

    /// Writes until a write is acknowledged that `writer` has sent after this call.
    mutating func writeUntilAnswered(writer: Int, seconds: Int) throws {
        let now = MonotonicClock.nowMicroseconds()
        let end = now + seconds * 1_000_000
        while writers[writer].acknowledgedSentAt < now {
            guard MonotonicClock.nowMicroseconds() < end else { throw IOError("failover", detail: "no write was acknowledged within \(seconds) s") }
            try turn()
        }
    }

    private mutating func send(_ index: Int) throws {
        writers[index].sentAt = MonotonicClock.nowMicroseconds()
        try writers[index].client.send("INCR", writers[index].key)
    }

    private mutating func turn() throws {
        try Demo.checkInterrupted()
        for index in BlockingStream.readable(writers.map(\.client.stream), waitMilliseconds: 2) {
            guard let reply = try writers[index].client.replyIfReadable() else { continue }
            switch reply {
            case .error(let text) where text.hasPrefix("UNKNOWN"): unknown += 1
            case .error: refused += 1
            default:
                acknowledged += 1
                writers[index].acknowledgedSentAt = writers[index].sentAt
                writers[index].lost.note(reply)
                writers[index].longestWait = max(writers[index].longestWait, MonotonicClock.nowMicroseconds() - writers[index].sentAt)
            }
            try send(index)
        }
    }
}
