import Testing

@testable import Proxy

@Suite("Clients that have gone", .simulated) struct DepartureTests {
    @Test("the rest of a pipeline runs after a reset, unless it has to wait", arguments: [20, 800]) func reset(freezeMilliseconds: Int) throws {
        try World.run { world in
            let client = PlainClient(of: try world.startProxy(), in: world)
            client.call("GET", "k")
            world.servers[0].process.freeze(for: freezeMilliseconds)
            client.send("GET", "k")
            client.send("WATCH", "k")
            client.send("RPUSH", "list", "last")
            world.timeline.run(for: 10)
            client.reset()
            world.timeline.run(for: 2000)
            #expect(world.servers[0].count(of: "last") == (freezeMilliseconds == 20 ? 1 : 0))
        }
    }

    @Test("the rest of a pipeline runs after a close, unless its client has waited in vain before", arguments: [10, 150, 400], [false, true])
    func closeInStall(waitMilliseconds: Int, keepsSending: Bool) throws {
        try World.run { world in
            let client = PlainClient(of: try world.startProxy(), in: world)
            client.call("GET", "k")
            world.timeline.run(for: 1000)
            world.servers[0].process.freeze(for: 800)
            client.send("GET", "k")
            client.send("WATCH", "k")
            client.send("RPUSH", "list", "last")
            for _ in 0..<waitMilliseconds / 10 {
                world.timeline.run(for: 10)
                if keepsSending { client.send("PING") }
            }
            client.close()
            world.timeline.run(for: 2000)
            #expect(world.servers[0].count(of: "last") == (waitMilliseconds > 200 ? 0 : 1))
        }
    }

    @Test("a write that a pause has caught on a shared link runs only if its client has stayed", arguments: [false, true], [false, true])
    func caughtOnLink(speaksHTTP: Bool, stays: Bool) throws {
        try World.run { world in
            world.flags["writes-confirm"] = "replicas"
            let proxy = try world.startProxy()
            let end = world.connect(to: proxy, front: speaksHTTP ? .http : .resp)
            world.timeline.run(for: 1000)
            // A link's first write waits until the replicas have its marker, and the pause begins meanwhile.
            for replica in world.servers.dropFirst() { replica.process.freeze(for: 100) }
            end.send(Array((speaksHTTP ? "GET /RPUSH/list/last HTTP/1.1\r\nHost: localhost\r\n\r\n" : "RPUSH list last\r\n").utf8))
            world.timeline.run(for: 20)
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 400)
            try #require(world.servers[0].count(of: "last") == 0)
            if !stays { end.close() }
            world.timeline.run(for: 400)
            proxy.operate { $0.resume(nil) { _ in } }
            world.timeline.run(for: 1000)
            #expect(world.servers[0].count(of: "last") == (stays ? 1 : 0))
        }
    }

    @Test("a write that waits behind a reply in a short hold runs only if its client has stayed", arguments: ["stays", "closes", "resets"])
    func behindReplyInShortHold(client behaviour: String) throws {
        try World.run { world in
            let proxy = try world.startProxy()
            let client = PlainClient(of: proxy, in: world)
            try #require(client.call("WATCH", "k").reply == .ok)
            world.timeline.run(for: 1000)
            world.servers[0].process.freeze(for: 170)
            client.send("GET", "k")
            world.timeline.run(for: 5)
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 5)
            client.send("RPUSH", "list", "last")
            if behaviour == "closes" { client.close() }
            if behaviour == "resets" {
                world.timeline.run(for: 5)
                client.reset()
            }
            world.timeline.run(for: 120)
            proxy.operate { $0.resume(nil) { _ in } }
            world.timeline.run(for: 1000)
            #expect(world.servers[0].count(of: "last") == (behaviour == "stays" ? 1 : 0))
        }
    }

    @Test("a load that has ended before a short hold runs whole") func loadBeforeShortHold() throws {
        try World.run { world in
            let proxy = try world.startProxy()
            let client = PlainClient(of: proxy, in: world)
            client.call("GET", "k")
            world.timeline.run(for: 1000)
            world.servers[0].process.freeze(for: 170)
            client.send("GET", "k")
            client.send("WATCH", "k")
            client.send("RPUSH", "list", "last")
            client.close()
            world.timeline.run(for: 20)
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.timeline.run(for: 120)
            proxy.operate { $0.resume(nil) { _ in } }
            world.timeline.run(for: 1000)
            #expect(world.servers[0].count(of: "last") == 1)
        }
    }

    @Test(
        "a client that has closed is released, although its reply never comes; one that stays keeps waiting",
        arguments: [["GET", "k"], ["WATCH", "k"]])
    func frozenServer(command: [String]) throws {
        try World.run { world in
            let server = world.servers[0]
            world.flags = ["upstream": "\(server.endpoint)", "redis-command-timeout": "0", "failover-hold": "20m"]
            let proxy = try world.startProxy()
            let clients = (0..<2).map { _ in PlainClient(of: proxy, in: world) }
            for client in clients { try #require(client.call("WATCH", "k").reply == .ok) }
            if command[0] == "GET" { for client in clients { client.call("UNWATCH") } }

            server.process.freeze(for: 60_000)
            for client in clients { client.send(command[0], command[1]) }
            world.timeline.run(for: 10)
            clients[0].close()
            world.timeline.run(for: 29_000)
            #expect(proxy.clientCount == 2, "the client may still be reading")
            world.timeline.run(for: 2000)
            #expect(proxy.clientCount == 1)
            #expect(clients[1].isOpen)
        }
    }
}
