import Testing

@Suite("Clients with a login of their own", .simulated) struct LoginTests {
    private func client(in scene: Scene) throws -> PlainClient {
        let client = PlainClient(of: scene.proxy, in: scene.world)
        try #require(client.call("AUTH", "app", "secret").reply == .ok)
        try #require(client.call("RPUSH", "visits", "first").reply == .integer(1))
        return client
    }

    @Test("a client with a replaced password works on after a gap in the network", arguments: [false, true]) func gap(isWriting: Bool) throws {
        try play { scene in
            let (world, master) = (scene.world, scene.world.servers[0])
            let client = try client(in: scene)
            master.formerPasswords = ["secret"]
            // Only the proxy is cut off, so the master stays.
            scene.proxy.host.side = 1
            if isWriting {
                client.send("RPUSH", "visits", "second")
            }
            world.timeline.run(for: 3000)
            scene.proxy.host.side = 0
            world.timeline.run(for: 4000)
            #expect(client.call("LLEN", "visits").reply == .integer(isWriting ? 2 : 1), "\(world.lastEvents)")
        }
    }

    @Test("a user's links are not taken back if a firewall has forgotten them") func firewall() throws {
        try play { scene in
            let client = try client(in: scene)
            for connection in scene.world.servers[0].openConnections where connection.end.peer?.host === scene.proxy.host {
                connection.end.fallSilent()
            }
            scene.world.timeline.run(for: 6000)
            let (reply, milliseconds) = client.call("LLEN", "visits")
            #expect(reply == .integer(1) && milliseconds < 100, "\(scene.world.lastEvents)")
        }
    }

    @Test("a login is kept while a write of its departed client is in flight") func writeInFlight() throws {
        let prepare = { (world: World) in
            world.flags = ["upstream": "\(world.servers[0].endpoint)", "redis-idle-link-timeout": "1s"]
        }
        try play(prepare) { scene in
            let master = scene.world.servers[0]
            let client = try client(in: scene)
            master.process.freeze(for: 2500)
            client.send("RPUSH", "visits", "last")
            scene.world.timeline.run(for: 10)
            client.reset()
            scene.world.timeline.run(for: 2400)
            #expect(master.openConnections.contains { $0.user == "app" && $0.end.peer?.isClosed == false })
            scene.world.timeline.run(for: 2500)
            #expect(master.count(of: "last") == 1)
            #expect(!master.openConnections.contains { $0.user == "app" })
        }
    }
}
