import Testing

@Suite("A client that never pauses", .simulated) struct BusyClientTests {
    /// The storms seldom lose a link between a write and its reply, so this does it at many drawn moments.
    @Test("no read is retried behind a write of its key, wherever its link is reset", arguments: [0, 1, 2, 3] as [UInt64])
    func resetLinks(seed: UInt64) throws {
        try play(seed: seed) { scene in
            let (world, timeline) = (scene.world, scene.world.timeline)
            let client = world.client(of: scene.proxy, habits: ClientHabits(pace: .busy))
            for _ in 0..<12 {
                client.sendAnything()
                client.sendAnything()
                timeline.after(microseconds: timeline.random.number(0...1999)) {
                    for connection in world.servers[0].openConnections where connection.end.peer?.host === scene.proxy.host {
                        connection.end.abort()
                    }
                }
                timeline.run(for: 700)
            }
            timeline.run(for: 2000)
            #expect(client.replies.contains { $0.errorCode == "UNKNOWN" }, "no link was lost in flight")
        }
    }
}
