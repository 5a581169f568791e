import Forwarding
import Routing
import TestSupport
import Testing

@testable import Upstream

@Suite("The dispatcher", .exclusive) struct DispatcherTests {
    @Test("clients share a link, and each gets its own replies") func shared() throws {
        let loop = try MemoryLoop()
        let (one, other) = (loop.client(of: loop.context.pools[0]), loop.client(of: loop.context.pools[0]))
        #expect([one.send("GET a"), other.send("GET b")] == ["pool0", "pool0"])
        loop.settle()
        let connection = try #require(loop.servers[0].busy.first)
        #expect(connection.requests == ["GET a", "GET b"])
        for reply in [":1", ":2"] { connection.answer(reply) }
        loop.settle()
        #expect([one.replies, other.replies] == [":1\r\n", ":2\r\n"])
    }

    @Test("another link is taken only once the replies on the last one have come") func order() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.context.pools[0])
        client.send("GET a")
        #expect(client.send("BLPOP l 0", dedicated: DedicatedUse()) == "awaitsReplies")
        client.database = 1
        #expect(client.send("GET b") == "awaitsReplies")
        loop.settle()
        loop.servers[0].busy.first?.answer(":1")
        loop.settle()
        #expect(client.send("GET b") == "pool0")
        #expect(client.dispatcher.link?.state.database == 1)
    }

    @Test("a link that Redis refuses gives its error, shared or dedicated") func refused() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.context.pools[0])
        client.database = 99
        #expect(client.send("GET a") == "awaitsLink")
        loop.settle()
        #expect(client.send("GET a") == #"refused("ERR DB index is out of range")"#)
        #expect(client.send("BLPOP l 0", dedicated: DedicatedUse()) == #"refused("ERR DB index is out of range")"#)
    }

    @Test("a client without a master is woken by the next one, or overdue after the hold") func waiting() throws {
        let loop = try MemoryLoop()
        let pool = loop.context.pools[0]
        let client = loop.client(of: pool)
        pool.fence()
        #expect(client.send("GET a") == "awaitsLink")
        client.dispatcher.wait(for: .link, at: pool, client)
        let end = loop.context.loop.nowMilliseconds + pool.holdMilliseconds
        #expect([end - 1, end].map { client.dispatcher.isOverdue(at: pool, now: $0) } == [false, true])
        let listener = PersistentLink(pool, loop.context)
        listener.start()
        #expect(pool.counters.clientsHeld == 1 && pool.snapshot.clientsWaiting == 1)
        listener.stop()
        try loop.open(pool, generation: 2)
        #expect(client.wakeCount == 1)
        client.dispatcher.stopWaiting(at: pool, client)
        #expect(!client.dispatcher.isOverdue(at: pool, now: end))
    }

    @Test("a client counts as held once in each outage, however often it begins to wait") func heldOnce() throws {
        let loop = try MemoryLoop()
        let pool = loop.context.pools[0]
        let clients = [loop.client(of: pool), loop.client(of: pool)]
        func waitThreeTimes() {
            for client in clients + clients + clients {
                client.dispatcher.wait(for: .link, at: pool, client)
                client.dispatcher.stopWaiting(at: pool, client)
            }
        }
        waitThreeTimes()
        #expect(pool.counters.clientsHeld == 0)
        pool.fence()
        waitThreeTimes()
        #expect(pool.counters.clientsHeld == 2)
        try loop.open(pool, generation: 2)
        clients[0].dispatcher.wait(for: .link, at: pool, clients[0])
        pool.fence()
        #expect(pool.counters.clientsHeld == 3)
        waitThreeTimes()
        #expect(pool.counters.clientsHeld == 4)
    }

    @Test("of a lost link, a write is unknown and a read runs once more, alone") func lost() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.context.pools[0])
        client.send("INCR a", "GET a")
        loop.settle()
        loop.servers[0].busy.first?.close()
        #expect(client.returned == [.unknown, .rerun(MemoryClient.encoded("GET a"))])
        #expect(client.send("GET a", dedicated: DedicatedUse(isRerun: true)) == "awaitsLink")
        loop.settle()
        #expect(client.send("GET a", dedicated: DedicatedUse(isRerun: true)) == "pool0")
        loop.settle()
        loop.servers[0].busy.first?.close()
        #expect(client.returned == [.unknown])
    }

    @Test(
        "behind routes, requests for one pool take that pool's link",
        arguments: [(["GET b:1", "DEL b:2 b:3"], "pool1"), (["GET a"], "pool0"), (["GET a", "GET b:1"], "router"), (["DBSIZE"], "router")])
    func planned(lines: [String], pool: String) throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        #expect((lines.count == 1 ? client.send(lines[0]) : client.send(lines[0], lines[1])) == pool)
    }

    @Test("a pipeline that changes pools waits once, and then needs no waiting for a while") func pipeline() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        #expect([client.send("GET a"), client.send("GET b:1")] == ["pool0", "awaitsReplies"])
        loop.settle()
        loop.servers[0].busy.first?.answer(":1")
        loop.settle()
        #expect([client.send("GET b:1"), client.send("GET a")] == ["router", "router"])
        loop.settle()
        loop.servers[0].busy.first?.answer(":3")
        loop.servers[1].busy.first?.answer(":2")
        loop.settle()
        #expect(client.replies == ":1\r\n:2\r\n:3\r\n")
    }

    @Test("a transaction takes the link of its pool only after one has run there") func transaction() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        #expect(client.send("MULTI", "INCR b:1", "EXEC", as: .transaction(3)) == "router")
        let other = loop.client(of: loop.routed)
        loop.context.pools[1].transactions.transactionRan(as: 0)
        #expect(other.send("MULTI", "INCR b:1", "EXEC", as: .transaction(3)) == "pool1")
    }

    @Test("a read that has lost the link of its server is not tried a third time") func lostBehindRoutes() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        client.send("GET b:1")
        loop.settle()
        loop.servers[1].busy.first?.close()
        #expect(client.returned == [.rerun(MemoryClient.encoded("GET b:1"))])
        #expect(client.send("GET b:1", dedicated: DedicatedUse(isRerun: true)) == "router")
        loop.settle()
        #expect(loop.servers[1].busy.map(\.requests) == [["GET b:1"]])
        loop.servers[1].busy.first?.close()
        loop.settle()
        #expect(client.failures == [.unknown] && client.replies.isEmpty)
    }

    @Test("behind routes too, a read that has lost its link runs again alone") func aloneBehindRoutes() throws {
        let loop = try MemoryLoop()
        let (client, other) = (loop.client(of: loop.routed), loop.client(of: loop.routed))
        #expect(client.send("GET b:1", dedicated: DedicatedUse(isRerun: true)) == "router")
        other.send("INCR b:2")
        loop.settle()
        #expect(Set(loop.servers[1].busy.map(\.requests)) == [["GET b:1"], ["INCR b:2"]])
    }

    @Test("where links are scarce, it shares one instead of waiting") func scarceBehindRoutes() throws {
        let loop = try MemoryLoop()
        loop.context.pools[1].settings.linksMax = 1
        let client = loop.client(of: loop.routed)
        #expect(client.send("GET b:1", dedicated: DedicatedUse(isRerun: true)) == "router")
        loop.settle()
        #expect(loop.servers[1].busy.map(\.requests) == [["GET b:1"]])
    }

    @Test("a router tells a lost write from a reply with the same words, each in its place") func typedFailure() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        #expect(client.send("INCR a", "INCR b:1") == "router")
        loop.settle()
        loop.servers[1].busy.first?.close()
        loop.settle()
        #expect(client.failures.isEmpty)
        let words = String(decoding: RequestFailure.unknown.reply.dropLast(2), as: UTF8.self)
        loop.servers[0].busy.first?.answer(words)
        loop.settle()
        #expect(client.replies == words + "\r\n" && client.failures == [.unknown])
    }

    @Test("a client with state at its router takes no server's link until that is over") func routedState() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        #expect(client.send("CLIENT REPLY OFF") == "router")
        loop.settle()
        #expect(client.send("SET a 1") == "router")
        loop.settle()
        loop.servers[0].busy.first?.answer("+OK")
        #expect(client.send("CLIENT REPLY ON") == "router")
        loop.settle()
        #expect(client.replies == "+OK\r\n")
        #expect(client.send("GET a") == "pool0")
    }

    @Test("reads go to a replica until the client writes") func replica() throws {
        let loop = try MemoryLoop(hasReplica: true)
        let client = loop.client(of: loop.routed)
        for (line, server, pool) in [("GET a", 2, "pool2"), ("SET a 1", 0, "pool0"), ("GET a", 0, "router")] {
            #expect(client.send(line) == pool)
            loop.settle()
            #expect(loop.servers[server].busy.map(\.requests) == [[line]])
            loop.servers[server].busy.first?.answer("+OK")
            loop.settle()
        }
    }

    @Test("a write waits for the reads at a replica before it", arguments: ["SET a 1", "MSET a 1 c 2", "DEL a", "PUBLISH news 1"])
    func writeAfterRead(write: String) throws {
        let loop = try MemoryLoop(hasReplica: true)
        let client = loop.client(of: loop.routed)
        #expect(client.send("GET a", write, "GET a") == "router")
        loop.settle()
        #expect(loop.servers.map { $0.busy.flatMap(\.requests) } == [[], [], ["GET a"]])
        loop.servers[2].busy.first?.answer("$-1")
        loop.settle()
        #expect(loop.servers.map { $0.busy.flatMap(\.requests) } == [[write, "GET a"], [], []])
    }

    @Test("SCRIPT KILL reaches every pool") func scriptKill() throws {
        let loop = try MemoryLoop()
        let client = loop.client(of: loop.routed)
        client.send("SCRIPT KILL")
        loop.settle()
        loop.servers[0].busy.first?.answer("-NOTBUSY No scripts in execution right now.")
        loop.servers[1].busy.first?.answer("+OK")
        loop.settle()
        #expect(client.replies == "+OK\r\n")
    }

    @Test("if a replica refuses a read, those behind it return as well") func refusingReplica() throws {
        let loop = try MemoryLoop(hasReplica: true)
        let client = loop.client(of: loop.routed)
        #expect(client.send("GET a", "GET b", "GET c") == "pool2")
        loop.settle()
        let connection = try #require(loop.servers[2].busy.first)
        for reply in [":1", "-LOADING Redis is loading the dataset in memory", ":3"] { connection.answer(reply) }
        loop.settle()
        #expect(client.replies == ":1\r\n")
        #expect(client.returned == ["GET b", "GET c"].map { .resend(MemoryClient.encoded($0)) })
    }
}
