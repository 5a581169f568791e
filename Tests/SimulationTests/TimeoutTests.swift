import Testing

@Suite("Timeouts of clients") struct TimeoutTests {
    @Test("a client is not idle while its command or its subscription waits for a master") func heldClients() throws {
        try World.run { world in
            let proxy = try world.startProxy(["listen-idle-timeout": "500ms"])
            let writer = PlainClient(of: proxy, in: world)
            let subscriber = PlainClient(of: proxy, in: world)
            subscriber.call("SUBSCRIBE", "news")
            world.servers[0].crash()
            world.timeline.run(for: 50)
            let (reply, milliseconds) = writer.call("WATCH", "k")
            #expect(reply == .ok && milliseconds > 1000)
            world.timeline.run(for: 1000)
            #expect(subscriber.isOpen)
            #expect(!writer.isOpen, "it has been idle since its reply")
        }
    }

    @Test("a client gets no error where it expects no reply") func silencedAfterHold() throws {
        try World.run { world in
            world.flags = ["upstream": "\(world.servers[0].endpoint)", "failover-hold": "1s"]
            let client = PlainClient(of: try world.startProxy(), in: world)
            client.call("GET", "k")
            world.servers[0].crash()
            world.timeline.run(for: 50)
            #expect(client.call("CLIENT", "REPLY", "SKIP").reply == nil)
            #expect(!client.isOpen)
        }
    }

    @Test("the time to log in begins again when RESET ends a login, and only then") func loginAfterReset() throws {
        try World.run { world in
            let proxy = try world.startProxy(["client-password": "a-long-password"])
            let member = PlainClient(of: proxy, in: world)
            let stranger = PlainClient(of: proxy, in: world)
            #expect(member.call("AUTH", "a-long-password").reply == .ok)
            world.timeline.run(for: 9000)
            member.call("RESET")
            stranger.call("RESET")
            world.timeline.run(for: 9000)
            #expect(member.isOpen && !stranger.isOpen)
            world.timeline.run(for: 2000)
            #expect(!member.isOpen)
        }
    }
}
