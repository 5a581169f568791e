/// The state of a connection on a ``ModelServer``.
struct ModelConnection {
    var queue: [[String]]?
    var isAborted = false
    var watched: Set<String> = []
    var isDirty = false
    var isAsking = false
    /// How many entries the stream had when an XREAD began to wait.
    var streamEnd: Int?
}

/// A small Redis server: lists, texts, transactions, watched keys. Alone it is the single server that a cluster must look like; with
/// ``refusal`` it is a node.
///
/// The last letter of a key tells its type: `l` and `w` are lists, all else are texts. Each write has the number of its request in its
/// last argument, so that it can be seen which ones ran.
final class ModelServer {
    var values: [String: [String]] = [:]
    /// Returns why a node does not run a command.
    var refusal: ([String], ModelConnection) -> String? = { _, _ in nil }
    /// Each server keeps its keys in another order.
    var seed = 0
    /// Called for each write that runs.
    var noteWrite: ([String]) -> Void = { _ in }

    static func bulk(_ text: String?) -> String { text.map { "$\($0.utf8.count)\r\n\($0)\r\n" } ?? "$-1\r\n" }
    static func list(_ elements: [String]) -> String { "*\(elements.count)\r\n" + elements.joined() }
    static let aborted = "-EXECABORT Transaction discarded because of previous errors.\r\n"

    /// Runs one request and returns the reply.
    func run(_ words: [String], _ connection: inout ModelConnection) -> String {
        let name = words[0].uppercased()
        if name == "XREAD" { return readStream(words, &connection) }
        defer { if name != "ASKING", connection.queue == nil { connection.isAsking = false } }
        switch name {
        case "ASKING": connection.isAsking = true
        case "MULTI": connection.queue = []
        case "DISCARD": connection = ModelConnection()
        case "UNWATCH": (connection.watched, connection.isDirty) = ([], false)
        case "EXEC": return execute(&connection)
        default:
            if let error = refusal(words, connection) {
                if connection.queue != nil { connection.isAborted = true }
                return error
            }
            if connection.queue != nil {
                connection.queue?.append(words)
                return "+QUEUED\r\n"
            }
            guard name == "WATCH" else { return run(words) }
            connection.watched.formUnion(words[1...])
        }
        return "+OK\r\n"
    }

    /// The reply of a command that waits, and is run again later.
    static let blocked = ""

    /// `XREAD BLOCK 0 STREAMS key id`. The id of an entry is its place, and the reply names the first new one only.
    private func readStream(_ words: [String], _ connection: inout ModelConnection) -> String {
        let count = values[words[4]]?.count ?? 0
        let end = connection.streamEnd ?? Int(words[5].prefix { $0 != "-" }) ?? count
        let reply = refusal(words, connection) ?? (count > end ? ":\(end + 1)\r\n" : Self.blocked)
        if reply == Self.blocked { connection.streamEnd = end } else { connection = ModelConnection() }
        return reply
    }

    private func execute(_ connection: inout ModelConnection) -> String {
        guard let queue = connection.queue else { return "-ERR EXEC without MULTI\r\n" }
        let state = connection
        connection = ModelConnection()
        // All keys of the transaction count as those of one command.
        if let error = refusal(["MGET"] + Set(queue.flatMap(ModelCluster.keys)), state) { return error }
        if state.isAborted { return Self.aborted }
        return state.isDirty ? "*-1\r\n" : Self.list(queue.map(run))
    }

    /// Runs a command outside of transactions.
    func run(_ words: [String]) -> String {
        let name = words[0].uppercased()
        let key = words.count > 1 ? words[1] : ""
        if ["RPUSH", "INCRBY", "SET", "MSET", "DEL", "FLUSHALL"].contains(name) { noteWrite(words) }
        switch name {
        case "RPUSH":
            values[key, default: []].append(words[2])
            return ":\(values[key]?.count ?? 0)\r\n"
        case "XREVRANGE": return Self.list(values[key].map { [Self.list([Self.bulk("\($0.count)-0"), Self.list([])])] } ?? [])
        case "LLEN": return ":\(values[key]?.count ?? 0)\r\n"
        case "LRANGE": return Self.list((values[key] ?? []).map(Self.bulk))
        case "INCRBY":
            let sum = (values[key]?.first.flatMap { Int($0) } ?? 0) + (Int(words[2]) ?? 0)
            values[key] = ["\(sum)"]
            return ":\(sum)\r\n"
        case "GET": return Self.bulk(values[key]?.first)
        case "MGET": return Self.list(words.dropFirst().map { Self.bulk(values[$0]?.first) })
        case "SET", "MSET":
            for index in stride(from: 1, to: words.count, by: 2) { values[words[index]] = [words[index + 1]] }
            return "+OK\r\n"
        case "DEL": return ":\(words.dropFirst().count { values.removeValue(forKey: $0) != nil })\r\n"
        case "DBSIZE": return ":\(values.count)\r\n"
        case "KEYS": return Self.list(values.keys.sorted().map(Self.bulk))
        case "FLUSHALL":
            values = [:]
            return "+OK\r\n"
        case "SCAN": return scan(Int(key) ?? 0)
        case "PING": return "+PONG\r\n"
        default: return "-ERR unknown command '\(words[0])'\r\n"
        }
    }

    /// Returns a page of about two keys. The cursor is a bucket, so it holds while keys come and go, but on this server only.
    private func scan(_ cursor: Int) -> String {
        func bucket(_ key: String) -> Int { key.utf8.reduce(seed) { ($0 * 31 + Int($1) * (seed + 7)) % 997 } }
        let buckets = Set(values.keys.map(bucket)).filter { $0 >= cursor }.sorted()
        let page = values.keys.filter { buckets.prefix(2).contains(bucket($0)) }.sorted()
        return "*2\r\n" + Self.bulk("\(buckets.dropFirst(2).first ?? 0)") + Self.list(page.map(Self.bulk))
    }
}
