import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Scans that are interrupted by the loss of their server. Each server process orders its keys by a seed of its own.
    @Suite("Scans") struct Scans {
        private static let stale = ReplyValue.error("ERR cursor of the former master; start again at 0")

        private func fill(_ client: RESPClient) throws {
            for start in stride(from: 0, to: 3000, by: 500) {
                let numbers = (start..<(start + 500)).map { "\($0)" }
                try client.command((["MSET"] + numbers.flatMap { ["k\($0)", "v"] }).map { Array($0.utf8) })
                try client.command((["HSET", "h"] + numbers.flatMap { ["f\($0)", "v"] }).map { Array($0.utf8) })
                try client.command((["SADD", "s"] + numbers.map { "m\($0)" }).map { Array($0.utf8) })
                try client.command((["ZADD", "z"] + numbers.flatMap { [$0, "m\($0)"] }).map { Array($0.utf8) })
            }
        }

        private static let scans = [["SCAN"], ["HSCAN", "h"], ["SSCAN", "s"], ["ZSCAN", "z"]]

        /// Returns the cursor and the elements of `reply`.
        private func page(_ reply: ReplyValue) throws -> (cursor: String, elements: [String]) {
            let parts = try #require(reply.elements)
            return (try #require(parts.first?.text), try #require(parts.last?.elements).compactMap(\.text))
        }

        /// Returns all elements of a scan that starts at the cursor `first`.
        private func all(_ client: RESPClient, _ scan: [String], from first: String = "0", count: String = "200") throws -> Set<String> {
            var (found, cursor, pages): (Set<String>, String, Int) = ([], first, 0)
            repeat {
                let next = try page(client.command((scan + [cursor, "COUNT", count]).map { Array($0.utf8) }))
                found.formUnion(next.elements)
                cursor = next.cursor
                pages += 1
            } while cursor != "0" && pages < 1000
            return found
        }

        @Test("scans find every element in RESP2 and RESP3, over HTTP and in pipelines") func scansFindEveryElementInRESP2AndRESP3() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let client = try proxy.resp()
            try fill(client)
            let direct = try redis.client()
            for version in ["2", "3"] {
                _ = try client.command("HELLO", version)
                for scan in Self.scans { #expect(try all(client, scan) == all(direct, scan), "\(scan)") }
                // Replies of a megabyte are handled too.
                #expect(try all(client, ["SCAN"], count: "1000000") == all(direct, ["SCAN"]))
            }
            try client.send("SET", "before", "1")
            try client.send("SCAN", "0", "COUNT", "1")
            try client.send("GET", "before")
            try client.send("SSCAN", "none", "0")
            try client.send("SCAN", "no-cursor")
            try client.send("GET", "before")
            #expect(try client.reply() == .ok)
            let cursor = try page(client.reply()).cursor
            #expect(try cursor == page(direct.command("SCAN", "0", "COUNT", "1")).cursor)
            #expect(try client.reply() == .bulk("1"))
            #expect(try client.reply() == .array([.bulk("0"), .array([])]))
            #expect(try client.reply() == .error("ERR invalid cursor"))
            #expect(try client.reply() == .bulk("1"))
            // The same cursors are valid over HTTP.
            let web = try proxy.http()
            #expect(try web.get("/SCAN/\(cursor)/COUNT/10").status == 200)
            #expect(try web.get("/SCAN/\(cursor)/COUNT/10").text.contains(page(client.command("SCAN", cursor, "COUNT", "10")).cursor))
            // Scans work inline and in another database too.
            try client.stream.write(Array("SCAN 0 COUNT 1\r\n".utf8))
            #expect(try page(client.reply()).cursor == cursor)
            #expect(try client.command("SELECT", "5") == .ok)
            #expect(try client.command("SCAN", "0") == .array([.bulk("0"), .array([])]))
            #expect(try client.command("SELECT", "99") == .error("ERR DB index is out of range"))
        }

        /// Starts Mastergate in front of `redis`, perhaps with a second pool that gets none of the test's keys.
        private func proxy(before redis: RedisServer, other: RedisServer?) throws -> MastergateProcess {
            guard let other else { return try redis.mastergate() }
            let text = """
                pools: {main: {servers: "127.0.0.1:\(redis.port)"}, other: {servers: "127.0.0.1:\(other.port)"}}
                routes: [{prefix: "other:", pool: other}, {pool: main}]

                """
            try redis.folder.write(text, to: "routes.yaml")
            let proxy = try MastergateProcess(executable: Program.path, ["--config", "\(redis.folder.path)/routes.yaml"], in: redis.folder)
            try proxy.awaitReady()
            return proxy
        }

        @Test("cursors are Redis's own, and a scan can go on in a transaction or at another instance", arguments: [false, true])
        func ownCursors(hasRoutes: Bool) throws {
            let redis = try RedisServer()
            let other = hasRoutes ? try RedisServer() : nil
            let proxies = [try proxy(before: redis, other: other), try proxy(before: redis, other: other)]
            let (first, second, direct) = (try proxies[0].resp(), try proxies[1].resp(), try redis.client())
            try fill(direct)
            for scan in Self.scans.dropFirst(hasRoutes ? 1 : 0) {
                var cursor = "0"
                for turn in 0..<6 {
                    let request = (scan + [cursor]).map { Array($0.utf8) }
                    let expected = try direct.command(request)
                    if turn % 3 == 1 {
                        #expect(try first.command("MULTI") == .ok)
                        try first.command(request)
                        #expect(try first.command("EXEC") == .array([expected]))
                    } else {
                        #expect(try (turn % 3 == 0 ? first : second).command(request) == expected)
                    }
                    cursor = try page(expected).cursor
                }
            }
            withExtendedLifetime((proxies, other)) {}
        }

        @Test("a cursor outlasts its links but not a restart of Redis, for a user without INFO too", arguments: [false, true], [false, true])
        func restart(hasRoutes: Bool, mayCallInfo: Bool) throws {
            let redis = try RedisServer()
            let other = hasRoutes ? try RedisServer() : nil
            let addUser = { (server: RedisServer) in
                _ = try server.client().command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", mayCallInfo ? "+info" : "-info")
            }
            for server in [redis, other].compactMap(\.self) { try addUser(server) }
            let proxy = try proxy(before: redis, other: other)
            let client = try proxy.resp()
            try fill(redis.client())
            #expect(try client.command("AUTH", "app", "secret") == .ok)
            func next(after cursors: [String]) throws -> [ReplyValue] {
                try zip(Self.scans, cursors).map { try client.command(($0 + [$1]).map { Array($0.utf8) }) }
            }
            var cursors = try next(after: Self.scans.map { _ in "0" }).map { try page($0).cursor }
            try redis.client().command("CLIENT", "KILL", "TYPE", "normal")
            cursors = try next(after: cursors).map { try page($0).cursor }
            // The user must be there before Mastergate logs in again.
            proxy.process.signal(SIGSTOP)
            let again = try redis.restart()
            try addUser(redis)
            proxy.process.signal(SIGCONT)
            #expect(try next(after: cursors) == Self.scans.map { _ in Self.stale })
            withExtendedLifetime((again, other)) {}
        }

        /// Clients that are subscribed or in a transaction run their scans on their own link, where nothing may come between.
        @Test("clients with their own link get an error for an old cursor too") func clientsWithTheirOwnLinkGetAnErrorForAnOldCursorToo() throws {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let (listener, watcher, plain) = (
                try proxy.resp(), try proxy.resp(), try proxy.resp()
            )
            try fill(plain)
            _ = try plain.command("WAIT", "2", "5000")
            _ = try listener.command("HELLO", "3")
            try listener.send("SUBSCRIBE", "news")
            _ = try listener.reply()
            let listened = try page(listener.command("SCAN", "0", "COUNT", "20")).cursor
            let unread = try page(listener.command("SCAN", listened, "COUNT", "20")).cursor
            let first = try page(plain.command("SCAN", "0", "COUNT", "200")).cursor
            #expect(try watcher.command("WATCH", "w") == .ok)
            let watched = try page(watcher.command("SCAN", first, "COUNT", "200")).cursor
            let queued = try page(plain.command("SSCAN", "s", "0", "COUNT", "20")).cursor
            // Pipelined scans and other commands are answered in order.
            for index in 0..<20 {
                try watcher.send("SCAN", "0", "COUNT", "5")
                try watcher.send("ECHO", "\(index)")
            }
            for index in 0..<20 {
                #expect(try page(watcher.reply()).cursor != "0")
                #expect(try watcher.reply() == .bulk("\(index)"))
            }
            let old = cluster.servers[0]
            try cluster.killMaster()
            _ = try cluster.awaitSwitch(from: old.port)
            #expect(try watcher.command("SCAN", watched) == Self.stale)
            #expect(try listener.command("SCAN", unread) == Self.stale)
            #expect(try plain.command("MULTI") == .ok)
            guard case .error(let text) = try plain.command("SSCAN", "s", queued) else { return #expect(Bool(false)) }
            #expect(text.contains("cursor of the former master"))
            guard case .error(let aborted) = try plain.command("EXEC") else { return #expect(Bool(false)) }
            #expect(aborted.hasPrefix("EXECABORT"))
            let anew = try page(listener.command("SCAN", "0", "COUNT", "20")).cursor
            #expect(try page(listener.command("SCAN", anew, "COUNT", "20")).cursor != anew)
        }
    }
}
