import Testing

@Suite("Timeouts of clients", .simulated) struct TimeoutTests {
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

    @Test("a client whose state is not back at the end of the hold gets no shared link") func unrestoredAfterHold() throws {
        try World.run { world in
            let server = world.servers[0]
            world.flags = ["upstream": "\(server.endpoint)", "failover-hold": "1s"]
            let proxy = try world.startProxy()
            let client = PlainClient(of: proxy, in: world)
            #expect(client.call("RPUSH", "k", "before").reply == .integer(1))
            #expect(client.call("CLIENT", "NO-EVICT", "ON").reply == .ok)
            server.isBusyForOptions = true
            try #require(server.openConnections.first { $0.isExemptFromEviction }).end.sever()
            world.timeline.run(for: 50)
            #expect(client.call("RPUSH", "k", "stateless").reply?.errorCode == "NOMASTER")
            server.isBusyForOptions = false
            #expect(client.call("RPUSH", "k", "after").reply == .integer(2))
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
