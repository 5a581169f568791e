import Bytes
import Cache
import Fanout
import Forwarding
import RESP
import Routing

/// Deciding where a command may run, and matching replies to their owners.
enum ForwardingBenchmarks {
    static var all: [Benchmark] {
        [
            traits("classify/traits of GET", ["GET", "key"]),
            place("classify/GET", ["GET", "key:000000000001"]),
            place("classify/SET", ["SET", "key:000000000001", ProtocolBenchmarks.value]),
            place("classify/MGET of 10", ["MGET"] + (0..<10).map { "key:\($0)" }),
            place("classify/XREAD", ["XREAD", "COUNT", "10", "STREAMS", "stream", "0"]),
            session("session/GET to its shared link", pipelined: 1),
            session("session/16 pipelined GET", pipelined: 16),
            transaction,
            plan,
            script,
            hotKeys("cache/GET from memory", count: 1),
            hotKeys("cache/GET of one of 20,000 keys", count: 20_000),
            writeToHotKeys,
            match("ledger/50 owners in turn", owners: 50),
            match("ledger/one owner", owners: 1),
        ]
    }

    private static func traits(_ name: String, _ arguments: [String]) -> Benchmark {
        let command = Input(arguments[0])
        let second = Input(arguments[1])
        return Benchmark(name, isAllocationFree: true) { stopwatch in
            let table = CommandTable.standard
            stopwatch.measure { keep(table.traits(of: command.hidden.span, second: second.hidden.span).arity) }
        }
    }

    private static func place(_ name: String, _ arguments: [String]) -> Benchmark {
        var request: [UInt8] = []
        CommandWriter.append(arguments.map { Array($0.utf8) }, to: &request)
        var scanner = RequestScanner()
        guard case .complete(let frame) = scanner.scan(request.span, limits: RESPLimits()) else {
            preconditionFailure("Cannot scan \(name)")
        }
        let input = Input(request)
        return Benchmark(name, isAllocationFree: true) { stopwatch in
            let kinds = CommandKinds.standard
            stopwatch.measure {
                let request = input.hidden.span
                let kind = kinds.kind(of: request.extracting(frame.name), second: request.extracting(frame.second))
                keep(kind.isShareable(blocks: kind.blocks(request), writesWait: false) ? 1 : 0)
            }
        }
    }

    /// Everything that a client's session does for a command on the shared link, including scanning and classification.
    private static func session(_ name: String, pipelined count: Int) -> Benchmark {
        var requests: [UInt8] = []
        for _ in 0..<count { CommandWriter.append("GET", "key:000000000001", to: &requests) }
        let input = Input(requests)
        return Benchmark(name, isAllocationFree: true) { stopwatch in
            var session = ClientSession(SessionRules(limits: RESPLimits(), authentication: nil))
            stopwatch.measure(commands: count) {
                if case .share(_, let shared, _) = session.next(input.hidden.span, from: 0) {
                    session.shared(shared)
                    session.repliesArrived(shared)
                }
            }
        }
    }

    /// A transaction on a shared link, from its bytes to its replies.
    private static var transaction: Benchmark {
        let requests = Input(CommandWriter.encode("MULTI") + CommandWriter.encode("INCR", "n") + CommandWriter.encode("EXEC"))
        let replies = Input("+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")
        return Benchmark("session/whole transaction", isAllocationFree: true) { stopwatch in
            var link = SharedLinkSession()
            let kinds = CommandKinds.standard
            stopwatch.measure {
                guard let whole = WholeTransaction(requests.hidden.span, kinds) else { preconditionFailure("Cannot share the transaction") }
                requests.hidden.span.withUnsafeBytes {
                    link.ledger.append(RequestLedger.Owner(slot: 1, generation: 1), transaction: $0, replyCount: whole.commandCount)
                }
                _ = link.read(replies.hidden.span, from: 0, .together, trust: .init(believesDenials: true))
                keep(link.ledger.count)
            }
        }
    }

    private static var script: Benchmark {
        let digest = Input(String(repeating: "a", count: 40))
        return Benchmark("session/short script, timed", isAllocationFree: true) { stopwatch in
            let (scripts, client) = (ShortScripts(limitMicroseconds: 1000), RequestLedger.Owner(slot: 1, generation: 1))
            stopwatch.measure {
                guard let name = ShortScripts.Name(digest.hidden.span) else { preconditionFailure("Cannot name the script") }
                keep(scripts.isShort(name) ? 1 : 0)
                scripts.called(name, by: client, after: 0, now: 0)
                scripts.repliesArrived(1, isError: false, for: client, now: 50)
            }
        }
    }

    private static let cachedKeys = CachedKeys(patterns: ["hot*"], commands: [], bytesMax: 64 << 20, valueBytesMax: 99, ageMax: 1000, isStrict: false)

    private static func hotKeys(_ name: String, count: Int) -> Benchmark {
        Benchmark(name, isAllocationFree: true) { stopwatch in
            let requests = (0..<count).map { Input(CommandWriter.encode("GET", "hot\(100_000 + $0 * 7919 % count)")) }
            let (versions, reply) = (KeyVersions(), Array("$64\r\n\(ProtocolBenchmarks.value)\r\n".utf8))
            var cache = KeyCache(cachedKeys, loopCount: 1, versions, seed: 1)
            cache.watched = WatchedKeys([cachedKeys])
            versions.loopWatches(cache.watched, insteadOf: nil)
            for request in requests {
                guard case .fetch(let number) = cache.read(request.hidden.span, key: 17..<26, SessionState(), for: .nobody, now: 0) else { continue }
                _ = cache.fetched(number, reply, expiresIn: .never, now: 0)
            }
            var index = 0
            stopwatch.measure {
                index = (index + 7919) % count
                guard case .reply(let reply, _)? = cache.readAgain(requests[index].hidden.span, key: 17..<26, SessionState(), now: 0) else {
                    preconditionFailure("Cannot remember the key")
                }
                keep(reply.count)
            }
        }
    }

    private static var writeToHotKeys: Benchmark {
        let requests = Input(CommandWriter.encode("SET", "hot1", "v") + CommandWriter.encode("MSET", "hot2", "v", "other", "v"))
        return Benchmark("cache/SET and MSET, until answered", isAllocationFree: true) { stopwatch in
            guard let watched = WatchedKeys([cachedKeys]) else { preconditionFailure("Cannot watch the keys") }
            let versions = KeyVersions()
            var writes = WritesOnTheWay()
            stopwatch.measure(commands: 2) {
                writes.sent(requests.hidden.span, count: 2, after: 0, watched, versions)
                writes.answered(2, versions)
            }
        }
    }

    private static var plan: Benchmark {
        let request = Input(CommandWriter.encode("GET", "p20:000000000001"))
        let map = ShardMap(RoutingRules(KeyRoutes((0..<40).map { KeyRoutes.Route(prefix: Array("p\($0):".utf8), pool: $0, removesPrefix: false) })))
        return Benchmark("routes/GET among 40 prefixes", isAllocationFree: true) { stopwatch in
            let run = RequestRun()
            run.read(request.hidden.span, .standard)
            stopwatch.measure { keep(RunPlan(request.hidden.span, run, .commands(1), map)?.master ?? 0) }
        }
    }

    /// Sends a request for each owner, then receives a reply for each.
    private static func match(_ name: String, owners: Int) -> Benchmark {
        Benchmark(name, isAllocationFree: true) { stopwatch in
            var ledger = RequestLedger()
            let request = Array("*2\r\n$3\r\nGET\r\n$16\r\nkey:000000000042\r\n".utf8)
            stopwatch.measure(commands: 50) {
                for index in 0..<50 {
                    request.withUnsafeBytes { ledger.append(RequestLedger.Owner(slot: UInt32(index % owners), generation: 1), $0) }
                }
                for _ in 0..<50 {
                    keep(Int(ledger.next?.slot ?? 0))
                    _ = ledger.completeFirst()
                }
            }
        }
    }
}
