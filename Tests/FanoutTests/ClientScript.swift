import Bytes
import RESP
import TestSupport

/// What one client sends, and whether the replies are those of a single server.
struct ClientScript {
    struct Request {
        let words: [String]
        var bytes: [UInt8] {
            var output: [UInt8] = []
            CommandWriter.append(words.map { Array($0.utf8) }, to: &output)
            return output
        }
    }

    private(set) var requests: [Request] = []
    /// Whether another client writes to the watched keys. Then nothing is asked about all keys.
    let hasRival: Bool
    private let tags: [String]

    /// - Parameter length: number of requests, about.
    init(length: Int, tags: [String], _ random: inout SeededGenerator) {
        self.tags = tags
        hasRival = random.chance(30)
        while requests.count < length { addSome(&random) }
    }

    private mutating func add(_ words: String...) { requests.append(Request(words: words)) }

    private mutating func addSome(_ random: inout SeededGenerator) {
        let tag = random.choice(tags)
        let number = requests.count
        switch random.number(1...100) {
        case ...40: addSingle(tag, &random)
        case ...50: requests.append(Request(words: ["MGET"] + some(&random)))
        case ...58: requests.append(Request(words: ["MSET"] + some(&random).flatMap { [$0, "\(number)"] }))
        case ...64:
            let name = Self.spelled("DEL", as: requests.count { $0.words[0].uppercased() == "DEL" })
            requests.append(Request(words: [name] + some(&random).flatMap { [$0, "\($0)#\(number)"] }))
        case ...74:
            add("MULTI")
            let isSplit = random.chance(50)
            for _ in 0..<random.number(0...3) { addSingle(isSplit ? random.choice(tags) : tag, &random) }
            if isSplit, random.chance(30) { requests.append(Request(words: ["MGET"] + some(&random))) }
            add(random.chance(90) ? "EXEC" : "DISCARD")
        case ...80: add("PING")
        case _ where hasRival:
            add("WATCH", tag + "w")
            add("LLEN", tag + "w")
            add("MULTI")
            add("RPUSH", tag + "w", "\(requests.count)")
            add("EXEC")
        case ...86: add("DBSIZE")
        case ...92: add("KEYS", "*")
        case ...97: add("SCAN", "0")
        default: add(Self.spelled("FLUSHALL", as: number))
        }
    }

    /// Puts the low bits of `number` into the case of the letters, which each piece of a command keeps.
    private static func spelled(_ name: String, as number: Int) -> String {
        String(decoding: name.utf8.enumerated().map { $1 | (number >> (name.count - 1 - $0) & 1 == 0 ? 0 : 0x20) }, as: UTF8.self)
    }

    private mutating func addSingle(_ tag: String, _ random: inout SeededGenerator) {
        let number = requests.count
        switch random.number(1...6) {
        case 1, 2: add("RPUSH", tag + "l", "\(number)")
        case 3: add("LRANGE", tag + "l", "0", "-1")
        case 4: add("INCRBY", tag + "n", "\(number)")
        case 5: add("GET", tag + random.choice(["n", "s"]))
        // Only large replies arrive in parts.
        default: add("SET", tag + "s", "\(number)" + String(repeating: ":", count: random.chance(20) ? 17_000 : 0))
        }
    }

    /// Returns a few keys, some in the same slot.
    private func some(_ random: inout SeededGenerator) -> [String] {
        (0..<random.number(1...4)).map { _ in random.choice(tags) + random.choice(["s", "t"]) }
    }

    // MARK: The judge

    /// Compares the replies with those of a single server that ran what ran. Returns the first difference.
    func difference(_ replies: [String], _ cluster: ModelCluster) -> String? {
        let server = ModelServer()
        var connection = ModelConnection()
        var watchedLength = ""
        let doubts = doubts(replies)
        for (number, (request, reply)) in zip(requests, replies).enumerated() {
            let words = request.words
            func wrong(_ what: String) -> String { "request \(number) \(words): \(what), the reply was \(reply.prefix(200).debugDescription)" }
            for word in ["-MOVED", "-ASK", "-TRYAGAIN", "-CLUSTERDOWN", "-READONLY", "-EXECABORT"] where reply.count < 500 && reply.contains(word) {
                return wrong("a client must not see this")
            }
            let isOfRival = words.count > 1 && words[1].hasSuffix("w")
            if reply.hasPrefix("-UNKNOWN"), words[0] == "EXEC" {
                let queue = connection.queue ?? []
                connection = ModelConnection()
                for command in queue where !command[1].hasSuffix("w") { applyWhatRan(ModelCluster.request(of: command), command, server, cluster) }
            } else if reply.hasPrefix("-UNKNOWN") {
                applyWhatRan(number, words, server, cluster)
            } else if reply.hasPrefix("-NOMASTER") || (words[0] == "EXEC" && reply == "*-1\r\n") {
                let numbers = words[0] == "EXEC" ? (connection.queue ?? []).map(ModelCluster.request) : [number]
                connection = ModelConnection()
                if cluster.marks.contains(where: { numbers.contains($0.request) }) { return wrong("it ran") }
                if words[0] == "EXEC", reply == "*-1\r\n", !hasRival { return wrong("nothing was watched") }
            } else if isOfRival, connection.queue == nil {
                if words[0] == "LLEN" { watchedLength = reply }
            } else if words[0] == "EXEC", let queued = connection.queue?.first, queued[1].hasSuffix("w") {
                connection = ModelConnection()
                let before = Int(watchedLength.dropFirst().dropLast()) ?? -1
                if reply != "*1\r\n:\(before + 1)\r\n" { return wrong("the watched key had \(before) elements") }
            } else if Self.reads.contains(words[0]), connection.queue == nil, words.contains(where: { doubts[$0, default: -1] > number }) {
                // It ran again after its link was lost, and may see later writes that ran before the loss.
            } else if words[0] == "SCAN" {
                if !reply.hasPrefix("*2\r\n$") { return wrong("no page") }
            } else {
                let expected = server.run(words, &connection)
                let isEqual = words[0] == "KEYS" ? sorted(reply) == sorted(expected) : reply == expected
                if !isEqual { return wrong("expected \(expected.prefix(200).debugDescription)") }
            }
        }
        return nil
    }

    private static let reads: Set = ["GET", "MGET", "LRANGE"]

    /// Returns for each key the last request that may have changed it without a reply that says so.
    private func doubts(_ replies: [String]) -> [String: Int] {
        var doubts: [String: Int] = [:]
        for (number, request) in requests.enumerated() where number >= replies.count || replies[number].hasPrefix("-UNKNOWN") {
            let first = request.words[0] == "EXEC" ? requests[..<number].lastIndex { $0.words[0] == "MULTI" } ?? number : number
            for command in requests[first...number] { for key in ModelCluster.keys(of: command.words) { doubts[key] = number } }
        }
        return doubts
    }

    private func sorted(_ list: String) -> [Substring] { list.split(separator: "\r\n").sorted() }

    /// Applies the parts of a command of unknown fate that ran.
    private func applyWhatRan(_ number: Int, _ words: [String], _ server: ModelServer, _ cluster: ModelCluster) {
        if words[0].uppercased() == "FLUSHALL" {
            for key in cluster.flushed[number] ?? [] { server.values[key] = nil }
            return
        }
        let step = words[0] == "MSET" ? 2 : 1
        guard words[0] == "MSET" || words[0].uppercased() == "DEL" else {
            if cluster.marks.contains(where: { $0.request == number }) { _ = server.run(words) }
            return
        }
        for index in stride(from: 1, to: words.count, by: step) {
            guard cluster.marks.contains(.init(key: words[index], request: number)) else { continue }
            _ = server.run([words[0]] + words[index..<(index + step)])
        }
    }
}
