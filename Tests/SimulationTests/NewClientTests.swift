import RESP
import Testing

@Suite("New clients beside links that are gone or silent", .simulated) struct NewClientTests {
    @Test("after a firewall has forgotten all connections, new clients are served as soon as the watch is back") func forgottenLinks() throws {
        try play { scene in
            func visit() -> Int { PlainClient(of: scene.proxy, in: scene.world).call("RPUSH", "visits", "\(scene.proxy.acceptedCount)").milliseconds }
            #expect(visit() < 100)
            for connection in scene.world.servers[0].openConnections where connection.end.peer?.host === scene.proxy.host {
                connection.end.fallSilent()
            }
            scene.world.timeline.run(for: 6000)
            #expect([visit(), visit()].allSatisfy { $0 < 100 }, "\(scene.world.lastEvents)")
        }
    }

    @Test("clients of a thread without links are served at a full master") func fullMaster() throws {
        try play { scene in
            scene.client.leave()
            scene.world.timeline.run(for: 15_000)
            scene.world.servers[0].isFull = true
            for _ in 0..<4 {
                let (reply, milliseconds) = PlainClient(of: scene.proxy, in: scene.world).call("LLEN", "list")
                #expect(reply == .integer(1) && milliseconds < 200, "\(scene.world.lastEvents)")
            }
        }
    }

    @Test("a waking thread loads the known scripts before it calls one, if the server has restarted", arguments: [true, false])
    func scripts(hasRestarted: Bool) throws {
        try play { scene in
            let master = scene.world.servers[0]
            let loader = PlainClient(of: scene.proxy, in: scene.world)
            loader.call("SCRIPT", "LOAD", "return 7")
            loader.close()
            scene.client.leave()
            scene.world.timeline.run(for: 15_000)
            if hasRestarted {
                master.restart(from: master.data)
                scene.world.timeline.run(for: 3000)
            }
            master.commandCounts["SCRIPT"] = 0
            _ = PlainClient(of: scene.proxy, in: scene.world)
            PlainClient(of: scene.proxy, in: scene.world).call("EVALSHA", String(repeating: "0", count: 40), "0")
            #expect(master.commandCounts["SCRIPT"] == (hasRestarted ? 1 : 0))
        }
    }
}
