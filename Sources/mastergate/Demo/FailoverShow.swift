import EventLoop
import Glibc
import LocalCluster
import RESP

extension LocalCluster {
    func showFailover(_ proxy: MastergateProcess, isLed: Bool) throws {
        var watch = try FailoverWatch(self, respPort: proxy.respPort)
        try watch.writeFor(milliseconds: 500)
        let master = servers[0]
        // Mastergate promotes no replica that lacks writes.
        Demo.say(isLed ? "\nMastergate leads the failover, with the sentinels' votes." : "\nThe replicas fall 100 ms behind.")
        if !isLed {
            for replica in servers.dropFirst() { replica.process?.signal(SIGSTOP) }
            // Otherwise the kernel would keep the writes for them.
            try client(master).command("CLIENT", "KILL", "TYPE", "replica")
            try watch.writeFor(milliseconds: 100)
        }
        Demo.say("+0 ms\tkill -9 \(master.name) (127.0.0.1:\(master.port))")
        watch.begin()
        master.process?.signal(SIGKILL)
        for replica in servers.dropFirst() { replica.process?.signal(SIGCONT) }
        try watch.writeUntilSwitched(seconds: 40)
        Demo.say(
            """

            Outage: \(watch.outageMilliseconds) ms between the last write acknowledged before and the first one after it.
            Writes: \(watch.acknowledged) acknowledged, \(watch.refused) refused as not executed, \(watch.unknown) with unknown outcome.
            \(LostWrites.line(watch.lost.count))
            """)
    }
}

/// Writes through the proxy, receives the events of every sentinel at the same time, and measures the outage.
struct FailoverWatch {
    private static let shown: Set<String> = [
        "+sdown", "+odown", "+new-epoch", "+elected-leader", "+selected-slave", "+promoted-slave", "+switch-master",
    ]

    private let respPort: UInt16
    private let sentinels: [(name: String, client: RESPClient)]
    private var writer: RESPClient?
    private var isAwaiting = false
    private var startedAt = 0
    private var lastAcknowledgedAt = 0
    private var printed: Set<String> = []
    private var hasSwitched = false
    /// Whether a write has been acknowledged since the sentinels have switched.
    private var isResumed = false
    private(set) var acknowledged = 0
    private(set) var refused = 0
    private(set) var unknown = 0
    private(set) var lost = LostWrites()
    /// Longest time without an acknowledged write.
    private(set) var outageMilliseconds = 0

    init(_ cluster: LocalCluster, respPort: UInt16) throws {
        self.respPort = respPort
        sentinels = try cluster.sentinels.map { node in
            let client = try cluster.sentinelClient(node)
            try client.command("PSUBSCRIBE", "*")
            return (node.name, client)
        }
    }

    mutating func begin() {
        startedAt = MonotonicClock.nowMicroseconds()
        lastAcknowledgedAt = startedAt
        outageMilliseconds = 0
    }

    mutating func writeFor(milliseconds: Int) throws {
        let end = MonotonicClock.nowMicroseconds() + milliseconds * 1000
        while MonotonicClock.nowMicroseconds() < end { try turn() }
    }

    /// Keeps writing until the sentinels have switched and a later write is acknowledged.
    mutating func writeUntilSwitched(seconds: Int) throws {
        let end = MonotonicClock.nowMicroseconds() + seconds * 1_000_000
        while MonotonicClock.nowMicroseconds() < end {
            try turn()
            if isResumed { return try writeFor(milliseconds: 1500) }
        }
        throw IOError("failover", detail: "no write was acknowledged within \(seconds) s")
    }

    private var sinceStart: Int { (MonotonicClock.nowMicroseconds() - startedAt) / 1000 }

    private mutating func turn() throws {
        try Demo.checkInterrupted()
        sendIfIdle()
        let streams = sentinels.map(\.client.stream) + (writer.map { [$0.stream] } ?? [])
        for index in BlockingStream.readable(streams, waitMilliseconds: 2) {
            if index < sentinels.count { try readEvents(of: sentinels[index].name, sentinels[index].client) } else { readReply() }
        }
    }

    private mutating func sendIfIdle() {
        guard !isAwaiting else { return }
        do {
            let client = try writer ?? RESPClient(port: respPort)
            writer = client
            try client.send("INCR", "demo:sequence")
            isAwaiting = true
        } catch {
            writer = nil
        }
    }

    private mutating func readReply() {
        do {
            guard let reply = try writer?.replyIfReadable() else { return }
            isAwaiting = false
            if case .error(let text) = reply {
                if text.hasPrefix("NOMASTER") || text.hasPrefix("READONLY") { refused += 1 } else { unknown += 1 }
                return
            }
            lost.note(reply)
            noteAcknowledged()
        } catch {
            // The connection was lost with a write in flight.
            unknown += 1
            writer = nil
            isAwaiting = false
        }
    }

    private mutating func noteAcknowledged() {
        acknowledged += 1
        let now = MonotonicClock.nowMicroseconds()
        let gap = (now - lastAcknowledgedAt) / 1000
        lastAcknowledgedAt = now
        if startedAt > 0 { outageMilliseconds = max(outageMilliseconds, gap) }
        guard hasSwitched, !isResumed else { return }
        isResumed = true
        Demo.say("+\(sinceStart) ms\tfirst write acknowledged through Mastergate")
    }

    private mutating func readEvents(of sentinel: String, _ client: RESPClient) throws {
        var next = try client.replyIfReadable()
        while let event = next {
            next = try client.bufferedReply()
            guard let parts = event.elements, parts.count == 4, let channel = parts[2].text, let details = parts[3].text,
                startedAt > 0
            else { continue }
            if channel == "+switch-master" { hasSwitched = true }
            guard Self.shown.contains(channel), printed.insert(channel).inserted else { continue }
            Demo.say("+\(sinceStart) ms\t\(channel) (\(sentinel)): \(details)")
        }
    }
}
