import RESP
import Testing

@testable import Proxy
@testable import Watch

/// What clients meet while the master is gone, and right after, with the real proxy on the virtual clock.
@Suite("Outages", .simulated) struct OutageTests {
    private static let holdMilliseconds = 3000

    private func withProxy(flags: [String: String] = [:], _ body: (World, VirtualProxy) throws -> Void) throws {
        try World.run { world throws in
            if flags["upstream"] != nil { world.flags = [:] }
            world.flags.merge(flags) { $1 }
            world.flags["failover-hold"] = world.flags["failover-hold"] ?? "\(Self.holdMilliseconds)ms"
            let proxy = try world.startProxy()
            world.timeline.run(for: 1000)
            try body(world, proxy)
        }
    }

    private func isRefusal(_ reply: ReplyValue?) -> Bool { if case .error(let text)? = reply { text.hasPrefix("NOMASTER") } else { false } }

    @Test(
        "the hold counts from the beginning of an outage, on every thread, until the master is back",
        arguments: [[:], ["upstream": "redis0"], ["upstream": "redis0", "redis-warm-links": "0"]])
    func oneClock(flags: [String: String]) throws {
        try withProxy(flags: flags) { world, proxy in
            for server in world.servers { server.crash() }
            world.timeline.run(for: Self.holdMilliseconds - 1000)
            let late = PlainClient(of: proxy, in: world).call("LLEN", "list")
            #expect(isRefusal(late.reply) && (900...1400).contains(late.milliseconds), "\(late)")
            for command in ["LLEN", "LLEN", "WATCH", "WATCH"] {
                world.timeline.run(for: 2013)
                let outcome = PlainClient(of: proxy, in: world).call(command, "list")
                #expect(isRefusal(outcome.reply) && outcome.milliseconds <= 5, "\(command): \(outcome)")
            }
            world.servers[0].restart()
            world.timeline.run(for: 2000)
            for _ in 0..<VirtualProxy.workerCount { #expect(PlainClient(of: proxy, in: world).call("LLEN", "list").reply == .integer(0)) }
        }
    }

    private func isReadyOrHolding(_ proxy: VirtualProxy, in world: World) -> Bool? {
        var answer: Bool?
        proxy.operate { control in Readiness.findHoldingPools(control) { answer = Readiness.problem(control, holding: $0) == nil } }
        world.timeline.run(for: 10)
        return answer
    }

    @Test("a load balancer keeps an instance for as long as it holds commands", arguments: [[:], ["upstream": "redis0"]])
    func readinessInHold(flags: [String: String]) throws {
        try withProxy(flags: flags) { world, proxy in
            for server in world.servers { server.crash() }
            world.timeline.run(for: Self.holdMilliseconds - 500)
            #expect(Readiness.problem(proxy.control) != nil && isReadyOrHolding(proxy, in: world) == true)
            world.timeline.run(for: 1500)
            #expect(isReadyOrHolding(proxy, in: world) == false)
            let newcomer = try world.startProxy()
            world.timeline.run(for: 1000)
            #expect(isReadyOrHolding(newcomer, in: world) == false, "it has never had a master")
        }
    }

    @Test("routes alone make no instance ready for a load balancer") func readinessOfRoutes() throws {
        try World.run { world throws in
            world.flags = ["config": "pools: {a: {servers: redis0}, b: {servers: redis1}}\nroutes: [{prefix: 'b:', pool: b}, {pool: a}]"]
            for server in world.servers { server.crash() }
            let proxy = try world.startProxy()
            world.timeline.run(for: 1000)
            #expect(isReadyOrHolding(proxy, in: world) == false)
            world.servers[0].restart()
            world.timeline.run(for: 2000)
            #expect(isReadyOrHolding(proxy, in: world) == true)
        }
    }

    @Test("routes stay ready for a load balancer while replicas answer their reads") func readinessOfRoutesWithReplicas() throws {
        try World.run { world throws in
            let pools = "{a: {servers: [redis0, redis1], read_policy: prefer_replica}, b: {servers: redis0}}"
            world.flags = ["config": "pools: \(pools)\nroutes: [{prefix: 'b:', pool: b}, {pool: a}]\nfailover: {hold: 1s}"]
            let proxy = try world.startProxy()
            world.timeline.run(for: 3000)
            world.servers[0].crash()
            world.timeline.run(for: 3000)
            #expect(isReadyOrHolding(proxy, in: world) == true)
            world.servers[1].crash()
            world.timeline.run(for: 3000)
            #expect(isReadyOrHolding(proxy, in: world) == false)
        }
    }

    @Test("a client that waits through failovers of a shard counts as held once in each") func heldInCluster() throws {
        try World.run { world throws in
            for _ in 0..<2 { world.addServer(following: nil) }
            let cluster = ModelCluster(world.servers, world.timeline)
            cluster.nodeTimeoutMilliseconds = 2000
            world.flags = ["cluster": "redis3:6379"]
            let proxy = try world.startProxy()
            let writer = SteadyWriter("the client", world.timeline, hasConfirmedWrites: false) { [unowned world] in world.connect(to: proxy) }
            world.timeline.run(for: 2000)
            var counts: [Int] = []
            for _ in 0..<2 {
                let master = cluster.owner
                master?.crash()
                world.timeline.run(for: 6000)
                master?.restart(from: master?.data)
                world.timeline.run(for: 10_000)
                proxy.operate { $0.collectCounters { counts.append($0.pools.reduce(0) { $0 + $1.clientsHeld }) } }
                world.timeline.run(for: 10)
            }
            #expect(counts == [1, 2])
            #expect(world.timeline.now - writer.acknowledgedAt < 100)
        }
    }

    @Test("no thread refuses a command after another has reached the master again") func threadsAgree() throws {
        try withProxy(flags: ["upstream": "redis0"]) { world, proxy in
            let clients = (0..<VirtualProxy.workerCount).map { _ in PlainClient(of: proxy, in: world) }
            for late in proxy.threads.dropFirst() {
                world.servers[0].crash()
                world.timeline.run(for: 2 * Self.holdMilliseconds)
                late.process.freeze(for: 200)
                world.servers[0].restart()
                world.timeline.run(for: 190)
                for client in clients { #expect(client.call("LLEN", "list").reply == .integer(0)) }
            }
        }
    }

    @Test("a link that was begun in a gap of the network begins no outage while older links serve") func linkFromGap() throws {
        try withProxy(flags: ["failover-hold": "1s", "redis-connect-timeout": "1s", "redis-warm-links": "0"]) { world, proxy in
            let clients = (0..<VirtualProxy.workerCount).map { _ in PlainClient(of: proxy, in: world) }
            for client in clients {
                client.call("LLEN", "list")
            }
            proxy.host.side = 1
            for client in clients {
                client.send("AUTH", "app", "secret")
            }
            world.timeline.after(100) { proxy.host.side = 0 }
            // Their links have just failed, and no sweep has followed.
            world.timeline.run(for: 1005)
            #expect(PlainClient(of: proxy, in: world).call("AUTH", "web", "secret").reply == .ok)
        }
    }

    @Test("writes that wait for replicas are dropped at a reset, even if their client is not being read", arguments: [false, true], [false, true])
    func resetBehindWrites(hasOwnLink: Bool, resets: Bool) throws {
        try withProxy(flags: ["writes-confirm": "replicas", "redis-link-buffer": "64kb", "failover-hold": "15s"]) { world, proxy in
            let client = PlainClient(of: proxy, in: world)
            client.call("LLEN", "list")
            if hasOwnLink {
                try #require(client.call("CLIENT", "NO-EVICT", "ON").reply == .ok)
            }
            for server in world.servers {
                server.tellsOffset = false
            }
            world.timeline.run(for: 2000)
            let writeCount = 50
            for number in 0..<writeCount {
                client.send("RPUSH", "list", "\(number)" + String(repeating: "x", count: 10_000))
                world.timeline.run(for: 10)
            }
            if resets {
                client.reset()
            }
            world.timeline.run(for: 1000)
            for server in world.servers {
                server.tellsOffset = true
            }
            world.timeline.run(for: 5000)
            #expect(world.servers[0].data.lists["list"]?.count ?? 0 == (resets ? 0 : writeCount))
        }
    }

    @Test("the time in which only a client's state has waited for a link is not taken from its next command") func waitAfterRestoration() throws {
        try withProxy(flags: ["failover-hold": "1s", "redis-connect-timeout": "1s", "redis-warm-links": "0"]) { world, proxy in
            let client = PlainClient(of: proxy, in: world)
            client.call("LLEN", "list")
            try #require(client.call("CLIENT", "NO-EVICT", "ON").reply == .ok)
            let ownLink = try #require(world.servers[0].openConnections.first { $0.isExemptFromEviction })
            // The next link is begun in the gap, and fails only after the whole hold.
            proxy.host.side = 1
            ownLink.end.sever()
            world.timeline.after(100) { proxy.host.side = 0 }
            world.timeline.run(for: 600)
            #expect(client.call("LLEN", "list").reply == .integer(0))
        }
    }

    @Test("a read that may have crashed one master costs no later read its second try") func formerSuspect() throws {
        try withProxy(flags: ["failover-hold": "15s"]) { world, proxy in
            let client = PlainClient(of: proxy, in: world)
            client.call("LLEN", "list")
            world.servers[0].process.freeze(for: 1000)
            world.timeline.after(50) { world.servers[0].crash() }
            try #require(client.call("LLEN", "list").reply?.errorText?.hasPrefix("UNKNOWN") == true)
            world.timeline.run(for: 3000)
            // The watched key gives the client a link of its own, which the proxy cuts at the next failover.
            client.call("WATCH", "list")
            world.rightMaster?.process.freeze(for: 10_000)
            #expect(client.call("LLEN", "list").reply == .integer(0))
        }
    }

    @Test("a frozen master that the sentinels call down gets no commands after the hold") func frozenMaster() throws {
        try withProxy { world, proxy in
            let client = PlainClient(of: proxy, in: world)
            client.call("LLEN", "list")
            for replica in world.servers.dropFirst() { replica.crash() }
            world.servers[0].process.freeze(for: 10_000)
            world.timeline.run(for: 7000)
            let outcome = client.call("LLEN", "list")
            #expect(isRefusal(outcome.reply) && outcome.milliseconds <= 5, "\(outcome)")
            world.timeline.run(for: 4000)
            #expect(client.call("LLEN", "list").reply == .integer(0))
        }
    }

    @Test("without a replica, confirmed writes wait for one hold together") func noReplica() throws {
        try withProxy(flags: ["writes-confirm": "replicas"]) { world, proxy in
            for replica in world.servers.dropFirst() { replica.crash() }
            world.timeline.run(for: 3 * Self.holdMilliseconds)
            let outcome = PlainClient(of: proxy, in: world).call("RPUSH", "list", "refused")
            #expect("\(outcome.reply ?? .null)".contains("NOREPLICAS") && outcome.milliseconds <= 10, "\(outcome)")
        }
    }

    @Test("a write that loses its last replica on a shared link runs only if its client is still there") func departedWriter() throws {
        try withProxy(flags: ["writes-confirm": "replicas", "failover-hold": "30s"]) { world, proxy in
            let clients = (0..<4).map { _ in PlainClient(of: proxy, in: world) }
            for client in clients { client.call("LLEN", "list") }
            for replica in world.servers.dropFirst() { replica.host.side = 1 }
            for (client, key) in zip(clients, ["left", "left", "stayed", "stayed"]) { client.send("RPUSH", key, "a") }
            world.timeline.run(for: 2000)
            for client in clients.prefix(2) { client.close() }
            world.timeline.run(for: 1000)
            for replica in world.servers.dropFirst() { replica.host.side = 0 }
            world.timeline.run(for: 10_000)
            let reader = PlainClient(of: proxy, in: world)
            #expect(["left", "stayed"].map { reader.call("LLEN", $0).reply } == [.integer(0), .integer(2)], "\(world.lastEvents)")
        }
    }

    @Test("the next outage has the whole hold again") func secondOutage() throws {
        try withProxy(flags: ["upstream": "redis0"]) { world, proxy in
            world.servers[0].crash()
            world.timeline.run(for: 2 * Self.holdMilliseconds)
            world.servers[0].restart()
            world.timeline.run(for: 500)
            world.servers[0].crash()
            world.timeline.after(Self.holdMilliseconds - 500) { world.servers[0].restart() }
            world.timeline.run(for: 10)
            #expect(PlainClient(of: proxy, in: world).call("LLEN", "list").reply == .integer(0))
        }
    }

    @Test("a pause has its own limit, and the hold begins after it") func pause() throws {
        try withProxy(flags: ["upstream": "redis0"]) { world, proxy in
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 100)
            world.servers[0].crash()
            world.timeline.run(for: 2 * Self.holdMilliseconds)
            let paused = PlainClient(of: proxy, in: world)
            paused.send("LLEN", "list")
            world.timeline.run(for: 1000)
            #expect(paused.received == [])
            proxy.operate { $0.resume(nil) { _ in } }
            world.timeline.after(1000) { world.servers[0].restart() }
            #expect(PlainClient(of: proxy, in: world).call("LLEN", "list").reply == .integer(0))
        }
    }

    /// Crashes the master while a message is held. Returns one subscriber on each thread, and the publisher.
    private func publishThroughCrash(_ world: World, _ proxy: VirtualProxy, subscriptionMilliseconds: Int) -> ([PlainClient], PlainClient) {
        let subscribers = (0..<VirtualProxy.workerCount).map { _ in PlainClient(of: proxy, in: world) }
        subscribers[0].call("SUBSCRIBE", "news")
        subscribers[1].call("SUBSCRIBE", "late", "news")
        world.timeline.run(for: 10)
        for server in world.servers { server.subscriptionDelays = ["late": subscriptionMilliseconds] }
        world.servers[0].crash()
        world.timeline.run(for: 10)
        let publisher = PlainClient(of: proxy, in: world)
        publisher.call("PUBLISH", "news", "held")
        world.timeline.run(for: 10)
        return (subscribers, publisher)
    }

    @Test("a message waits for the subscribers of another thread") func subscribersFirst() throws {
        try withProxy(flags: ["failover-hold": "15s"]) { world, proxy in
            let (subscribers, publisher) = publishThroughCrash(world, proxy, subscriptionMilliseconds: 700)
            #expect(publisher.received == [.integer(2)])
            #expect(subscribers.allSatisfy { $0.isOpen && $0.received.last?.words == ["message", "news", "held"] })
        }
    }

    @Test("a subscriber that is too late is disconnected, and the message goes on") func lateSubscriber() throws {
        try withProxy(flags: ["failover-hold": "15s"]) { world, proxy in
            let (subscribers, publisher) = publishThroughCrash(world, proxy, subscriptionMilliseconds: 60_000)
            #expect(publisher.received == [.integer(1)])
            #expect(subscribers.map(\.isOpen) == [true, false] && subscribers[0].received.last?.words == ["message", "news", "held"])
        }
    }

    @Test("blocking pops lead to a notice, unless the connections are direct", arguments: ["keep", "direct"]) func notice(setting: String) throws {
        try withProxy(flags: ["failover-connections": setting]) { world, proxy in
            func isNoticed() -> Bool { proxy.control.health.findings.contains { $0.id == "workers-may-exit" } }
            world.timeline.run(for: 6000)
            #expect(!isNoticed())
            PlainClient(of: proxy, in: world).call("BLPOP", "jobs", "1")
            world.timeline.run(for: 11_000)
            #expect(isNoticed() == (setting == "keep"))
        }
    }

    @Test("writes are still confirmed after a blocking pop was answered between two routes") func popBetweenRoutes() throws {
        try withProxy(flags: ["writes-confirm": "replicas"]) { world, proxy in
            let client = PlainClient(of: proxy, in: world)
            client.call("BLPOP", "jobs", "1")
            world.servers[0].process.freeze(for: 100)
            client.send("BLPOP", "jobs", "1")
            world.timeline.run(for: 20)
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 20)
            proxy.operate { $0.pools.all[0].context.routes.reopen() }
            world.timeline.run(for: 500)
            proxy.operate { $0.resume(nil) { _ in } }
            _ = world.timeline.run(atMost: 20_000) { client.received.count == 2 }
            #expect(client.call("RPUSH", "later", "value").reply == .integer(1))
        }
    }

    @Test("a confirmed write that loses its master during a pause is answered once the pause is over") func lostInPause() throws {
        try withProxy(flags: ["writes-confirm": "replicas"]) { world, proxy in
            let client = world.client(of: proxy)
            client.write()
            world.timeline.run(for: 100)
            for replica in world.servers.dropFirst() { replica.lagMilliseconds = 60_000 }
            client.write()
            world.timeline.run(for: 10)
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 10)
            for server in world.servers { server.crash() }
            world.timeline.run(for: 500)
            proxy.operate { $0.resume(nil) { _ in } }
            #expect(client.unansweredCount == 1)
            #expect(world.timeline.run(atMost: Self.holdMilliseconds) { client.unansweredCount == 0 }, "\(world.lastEvents)")
        }
    }

    @Test("clients are not told of a change of master that cannot come") func noChange() throws {
        try withProxy(flags: ["writes-confirm": "replicas"]) { world, proxy in
            for sentinel in world.sentinels.prefix(2) { sentinel.crash() }
            world.servers[0].crash()
            world.timeline.run(for: Self.holdMilliseconds + 500)
            let reply = PlainClient(of: proxy, in: world).call("RPUSH", "list", "a").reply
            #expect(reply == .error("NOMASTER the master does not answer; the command was not executed"))
        }
    }

    @Test("while a restore is allowed, every instance advises to start the master") func adviceInRestore() throws {
        try withProxy { world, proxy in
            for sentinel in world.sentinels { sentinel.downAfterMilliseconds = 3_600_000 }
            let other = try world.startProxy()
            proxy.operate { $0.pools.allowRestore(true, of: $0.pools.all[0]) { _ in } }
            world.timeline.run(for: 1000)
            world.servers[0].crash()
            world.timeline.run(for: 100)
            #expect(proxy.control.health.findings.first?.fix.text.hasPrefix("A restore is allowed") == true)
            world.timeline.run(for: 2000)
            #expect(other.control.health.findings.first?.fix.text.hasPrefix("A restore is allowed") == true)
            // The permit ends with the restore.
            for replica in world.servers.dropFirst() { replica.fullSyncMilliseconds = 100 }
            world.servers[0].restart()
            world.timeline.run(for: 2500)
            world.servers[0].crash()
            world.timeline.run(for: 2000)
            #expect(proxy.control.health.findings.first?.fix.text.contains("Do not start a dead master") == true)
        }
    }
}
