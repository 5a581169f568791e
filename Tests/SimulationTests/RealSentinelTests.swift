import Bytes
import LocalCluster
import RESP
import TestSupport
import Testing

@testable import EventLoop
@testable import Sentinel

/// Real Redis judges the model.
@Suite("The model beside real sentinels", .simulated, .exclusive, .needsRedis(isInstalled: RedisProgram.isInstalled))
struct RealSentinelTests {
    /// A connection to a sentinel of either kind.
    private struct Line {
        let send: ([String]) throws -> Void
        let receive: () throws -> ReplyValue

        func ask(_ words: String...) throws -> ReplyValue {
            try send(words)
            return try receive()
        }

        func report() throws -> SentinelReport {
            let replies = try ["MASTER", "GET-MASTER-ADDR-BY-NAME", "REPLICAS", "SENTINELS"].map { try ask("SENTINEL", $0, "mymaster") }
            return SentinelReport(master: replies[0], address: replies[1], replicas: replies[2], sentinels: replies[3])
        }
    }

    /// Makes the first sentinel lead a failover. Returns what each sentinel says before, during and after it, with roles for addresses.
    private func story(_ connect: (Int) throws -> Line) throws -> [[String]] {
        let queries = try (0..<3).map(connect)
        let subscriptions = try (0..<3).map(connect)
        for line in subscriptions {
            try line.send(["SUBSCRIBE"] + SentinelEvent.channels)
            for _ in SentinelEvent.channels { _ = try line.receive() }
        }
        let before = try queries.map { try $0.report() }
        try #require(try queries[0].ask("SENTINEL", "FAILOVER", "mymaster") == .ok)
        let events = try subscriptions.map { line in
            var events: [SentinelEvent] = []
            while events.last?.name != "+switch-master" {
                let words = try line.receive().words
                events.append(SentinelEvent(channel: words[1], payload: words[2]))
            }
            return events
        }
        let after = try queries.map { try $0.report() }
        let (old, new) = (before[0].claim?.endpoint.description, after[0].claim?.endpoint.description)
        let role = { (address: String?) in address == nil ? "-" : address == old ? "old" : address == new ? "new" : "other" }
        let summary = { (report: SentinelReport) in
            let replicas = report.replicas.map { role("\($0.endpoint)") }.sorted()
            return "\(role(report.claim?.endpoint.description)) in epoch \(report.claim?.epoch as Any), \(replicas), \(report.peers.count) peers"
        }
        return (0..<3).map { index in
            // Whether a sentinel sees a change of role before it hears of the failover depends on the phase of its INFO.
            let told = events[index].filter { !$0.name.hasSuffix("role-change") }
            return [summary(before[index])] + told.map { "\($0.name) \(role($0.replica?.description)) of \(role($0.masterAddress?.description))" } + [
                summary(after[index])
            ]
        }
    }

    private func realStory() throws -> [[String]] {
        var options = LocalCluster.Options()
        options.downAfterMilliseconds = 60_000
        options.failoverTimeoutMilliseconds = 60_000
        let cluster = try LocalCluster(options)
        defer { cluster.stop() }
        try cluster.startServers()
        try cluster.startSentinels()
        try Patience.wait("the leader to have both replicas' INFO") {
            let replicas = try cluster.sentinelClient(cluster.sentinels[0]).command("SENTINEL", "REPLICAS", "mymaster").elements ?? []
            return replicas.allSatisfy { $0.fields?["master-link-status"] == "ok" }
        }
        return try story { index in
            let client = try cluster.client(cluster.sentinels[index], timeoutMilliseconds: 60_000)
            return Line(send: { try client.send($0.map { Array($0.utf8) }) }, receive: client.reply)
        }
    }

    private func modelStory() throws -> [[String]] {
        try World.run { world in
            try story { index in
                let sentinel = world.sentinels[index]
                let attempt = world.network.connect(from: sentinel.host, to: SocketAddress(sentinel.host.addresses[0], port: sentinel.port))
                guard case .connected(let end) = attempt else { throw IOError("connect", detail: "\(attempt)") }
                let connection = ModelConnection(end, in: ModelProcess(world.timeline))
                var replies: [ReplyValue] = []
                connection.valueArrived = { replies.append($0) }
                return Line {
                    connection.send(.bulks($0))
                } receive: {
                    try #require(world.timeline.run(atMost: 60_000) { !replies.isEmpty })
                    return replies.removeFirst()
                }
            }
        }
    }

    @Test("in the same failover, both say the same") func sameFailover() throws {
        let (real, model) = (try realStory(), try modelStory())
        #expect(real == model)
        #expect(real[0].contains("+promoted-slave new of old"))
    }
}
