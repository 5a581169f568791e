import Cluster
import Forwarding
import RESP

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
            shortcut,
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
                let placement = CommandPlacement(input.hidden.span, name: frame.name, second: frame.second, kinds: kinds)
                keep(placement == .shared ? 1 : 0)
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
            stopwatch.measure {
                guard let whole = WholeTransaction(requests.hidden.span, .standard) else { preconditionFailure("Cannot share the transaction") }
                requests.hidden.span.withUnsafeBytes {
                    link.ledger.append(RequestLedger.Owner(slot: 1, generation: 1), transaction: $0, replyCount: whole.commandCount)
                }
                _ = link.read(replies.hidden.span, from: 0, .together, trust: .init(believesDenials: true))
                keep(link.ledger.count)
            }
        }
    }

    private static var shortcut: Benchmark {
        let request = Input(CommandWriter.encode("GET", "p20:000000000001"))
        let map = ClusterMap(KeyRoutes((0..<40).map { KeyRoutes.Route(prefix: Array("p\($0):".utf8), pool: $0, removesPrefix: false) }))
        return Benchmark("routes/GET among 40 prefixes", isAllocationFree: true) { stopwatch in
            stopwatch.measure { keep(Shortcut(request.hidden.span, count: 1, map)?.node ?? 0) }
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
                for _ in 0..<50 { keep(Int(ledger.removeFirst()?.slot ?? 0)) }
            }
        }
    }
}
