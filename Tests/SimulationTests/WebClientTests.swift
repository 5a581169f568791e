import RESP
import Testing

@testable import Proxy

@Suite("Web clients in failovers", .simulated) struct WebClientTests {
    /// A client that no judge follows.
    private final class Client<Way: ClientWay> {
        let way: Way
        private(set) var replies: [ReplyValue] = []

        init(_ make: (WireEnd) -> Way, _ scene: Scene, sending commands: [[String]]) {
            way = make(scene.world.connect(to: scene.proxy, front: .http))
            way.valueArrived = { [unowned self] in replies.append($0) }
            way.send(commands: commands)
        }

        deinit { way.end.dismantle() }
    }

    private func pause(_ scene: Scene, for milliseconds: Int) {
        scene.proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
        scene.world.timeline.after(milliseconds) { scene.proxy.operate { $0.resume(nil) { _ in } } }
        scene.world.timeline.run(for: 50)
    }

    @Test("a page hears again after an outage beyond the hold, while other requests get 503") func page() throws {
        try play {
            $0.flags["failover-hold"] = "1s"
        } _: { scene in
            let world = scene.world
            let page = ModelPage(of: scene.proxy, in: world)
            try #require(world.timeline.run(atMost: 1000) { page.isListening })
            for server in world.servers { server.crash() }
            world.timeline.run(for: 5000)
            let other = Client(HTTPWay.init, scene, sending: [["SUBSCRIBE", "news"]])
            world.timeline.run(for: 1500)
            #expect(other.replies.map(\.errorCode) == ["NOMASTER"])
            #expect(!page.isListening && !page.hasGivenUp)
            for server in world.servers { server.restart(from: server.data) }
            #expect(world.timeline.run(atMost: 10_000) { page.isListening })
        }
    }

    @Test("all long polls go on at the next master, however many there are") func longPolls() throws {
        try play { scene in
            let polls = (0..<80).map { Client(HTTPWay.init, scene, sending: [["XREAD", "BLOCK", "60000", "STREAMS", "inbox\($0)", "0"]]) }
            scene.world.timeline.run(for: 1500)
            scene.world.servers[0].crash()
            #expect(scene.world.timeline.run(atMost: 12_000) { scene.world.rightMaster?.openConnections.count { $0.endWait != nil } == 80 })
            #expect(polls.allSatisfy { $0.replies.isEmpty })
        }
    }

    @Test("a held WebSocket gets its pong at once, and its replies afterwards") func pong() throws {
        try play { scene in
            pause(scene, for: 1000)
            let socket = Client(WebSocketWay.init, scene, sending: [["RPUSH", "k", "a"]])
            socket.way.send(commands: [["RPUSH", "k", "b"]])
            socket.way.ping()
            scene.world.timeline.run(for: 100)
            #expect(socket.way.pongCount == 1 && socket.replies.isEmpty)
            scene.world.timeline.run(for: 1500)
            #expect(socket.replies == [.integer(1), .integer(2)])
        }
    }

    @Test("nothing runs for a WebSocket that has left in a hold, however much it has sent", arguments: [0, 100, 300], [false, true])
    func departure(kilobytes: Int, sendsCloseFrame: Bool) throws {
        try play {
            $0.flags["redis-link-buffer"] = "64kb"
        } _: { scene in
            pause(scene, for: 1500)
            let socket = Client(WebSocketWay.init, scene, sending: [["RPUSH", "k", "first"]])
            for _ in 0..<kilobytes {
                socket.way.send(commands: [["LLEN", String(repeating: "x", count: 1000)]])
                scene.world.timeline.run(for: 1)
            }
            if sendsCloseFrame { socket.way.sayGoodbye() } else { socket.way.end.close() }
            scene.world.timeline.run(for: 3000)
            #expect(scene.world.servers[0].count(of: "first") == 0 && socket.way.end.isClosed)
        }
    }

    @Test("once a write of a departed WebSocket is dropped for want of replicas, no later one runs", arguments: [0, 50, 100, 150, 200])
    func departureWithoutReplicas(phaseMilliseconds: Int) throws {
        try play {
            $0.flags["writes-confirm"] = "replicas"
        } _: { scene in
            let world = scene.world
            let socket = Client(WebSocketWay.init, scene, sending: [["SUBSCRIBE", "news"]])
            for server in world.servers { server.tellsOffset = false }
            world.timeline.run(for: 2000 + phaseMilliseconds)
            for number in 0..<20 { socket.way.send(commands: [["RPUSH", "k", "v\(number)"]]) }
            socket.way.sayGoodbye()
            world.timeline.run(for: 1500)
            for server in world.servers { server.tellsOffset = true }
            world.timeline.run(for: 3000)
            #expect(world.servers[0].data.lists["k"] == nil && socket.way.end.isClosed)
        }
    }

    @Test("nor does anything run if a link finds the returning master before the watch does", arguments: [2000, 2130, 2270, 2400])
    func departureBeforeReturn(afterMilliseconds outage: Int) throws {
        try play {
            $0.flags["redis-link-buffer"] = "64kb"
        } _: { scene in
            for server in scene.world.servers { server.crash() }
            scene.world.timeline.run(for: 100)
            let socket = Client(WebSocketWay.init, scene, sending: [["RPUSH", "k", "first"]])
            for _ in 0..<300 {
                socket.way.send(commands: [["LLEN", String(repeating: "x", count: 1000)]])
                scene.world.timeline.run(for: 1)
            }
            socket.way.sayGoodbye()
            scene.world.timeline.run(for: outage)
            scene.world.servers[0].restart()
            scene.world.timeline.run(for: 20_000)
            #expect(scene.world.servers[0].count(of: "first") == 0 && socket.way.end.isClosed)
        }
    }

    @Test("a request that waits for earlier ones is dropped when its client resets the connection") func resetBehindRequests() throws {
        try play { scene in
            let client = Client(HTTPWay.init, scene, sending: [["LLEN", "k"]])
            scene.world.timeline.run(for: 100)
            scene.world.servers[0].process.freeze(for: 400)
            for value in ["first", "second", "third"] {
                client.way.send(commands: [["MULTI"], ["RPUSH", "k", value], ["EXEC"]])
                scene.world.timeline.run(for: 10)
            }
            client.way.end.abort()
            scene.world.timeline.run(for: 2000)
            #expect(scene.world.servers[0].count(of: "second") == 0)
        }
    }

    @Test("a long transaction that a former master refuses runs once") func refusedTransaction() throws {
        try play { scene in
            let master = scene.world.servers[0]
            let client = Client(HTTPWay.init, scene, sending: [["LLEN", "k"]])
            scene.world.timeline.run(for: 100)
            master.follow(scene.world.servers[1].endpoint, keepingClients: true)
            client.way.send(commands: [["MULTI"]] + (0..<200).map { ["RPUSH", "k", "v\($0)"] } + [["EXEC"]])
            scene.world.timeline.after(100) { master.follow(nil, keepingClients: true) }
            scene.world.timeline.run(for: 3000)
            #expect(client.replies.last?.elements?.count == 200 && master.data.lists["k"]?.count == 200, "\(client.replies.suffix(1))")
        }
    }

    @Test("all of a pipeline runs for a client that closes right after it", arguments: [1, 80]) func closedPipeline(replyKilobytes: Int) throws {
        try play { scene in
            let script = ["EVAL", "return 1", "0", "ERR of the model"]
            let commands =
                Array(repeating: ["INFO", "all"], count: 2 * replyKilobytes) + Array(repeating: script, count: 20) + [["RPUSH", "k", "last"]]
            Client(HTTPWay.init, scene, sending: commands).way.end.close()
            scene.world.timeline.run(for: 1000)
            #expect(scene.world.servers[0].count(of: "last") == 1)
        }
    }

    @Test(
        "at a frozen master, each kind of request is answered after redis.command_timeout",
        arguments: [[["EVAL", "return", "0", "x"]], [["MULTI"], ["RPUSH", "k", "v"], ["EXEC"]], [["SUBSCRIBE", "news"]]])
    func frozenMaster(commands: [[String]]) throws {
        try play {
            $0.flags["redis-command-timeout"] = "20s"
        } _: { scene in
            let client = Client(HTTPWay.init, scene, sending: [["LLEN", "k"]])
            scene.world.timeline.run(for: 100)
            for server in scene.world.servers { server.process.freeze(for: 60_000) }
            client.way.send(commands: commands)
            scene.world.timeline.run(for: 19_000)
            #expect(client.replies.count == 1)
            scene.world.timeline.run(for: 3000)
            #expect(client.replies.last?.errorCode == (commands[0][0] == "SUBSCRIBE" ? "NOMASTER" : "UNKNOWN"))
        }
    }
}
