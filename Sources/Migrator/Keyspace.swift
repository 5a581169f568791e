import Migration
import RESP

typealias KeyRequest = (command: KeyCommand, key: Key)

/// A key in its server's own format.
struct KeyDump {
    /// The version of the format and a checksum end a payload.
    private static let footerBytes = 10

    let key: Key
    /// Nil if the key does not exist.
    let payload: [UInt8]?
    /// In milliseconds since 1970; 0 for never.
    let expiry: Int

    func matches(_ other: KeyDump) -> Bool { expiry == other.expiry && value == other.value }

    /// Returns nil if the key does not exist.
    func ledgerLine(in database: Int) -> CopyLedger.Line? { value.map { CopyLedger.Line(key: key, in: database, dump: $0, expiry: expiry) } }

    private var value: ArraySlice<UInt8>? { payload?.dropLast(Self.footerBytes) }
}

/// The source or the target, with keys and databases as the source names them.
protocol Keyspace {
    var title: String { get }
    /// Returns one reply for each request, errors included.
    func run(_ requests: [KeyRequest], in database: Int) throws -> [ReplyValue]
    /// Returns the connection for a key, with its database selected, and the key's name there.
    func place(of key: Key, in database: Int) throws -> (link: ServerLink, name: Key)
}

extension Keyspace {
    /// The longest argument that a server takes by default.
    private static var keyBytesMax: Int { 512 << 20 }

    /// Throws the first error that does not begin with one of `tolerated`.
    @discardableResult func require(_ requests: [KeyRequest], in database: Int, tolerating tolerated: [String] = []) throws -> [ReplyValue] {
        guard !requests.isEmpty else { return [] }
        let replies = try run(requests, in: database)
        for (request, reply) in zip(requests, replies) { try check(reply, about: request.key, in: database, tolerating: tolerated) }
        return replies
    }

    func check(_ reply: ReplyValue, about key: Key, in database: Int, tolerating tolerated: [String]) throws {
        guard case .error(let text) = reply, !tolerated.contains(where: text.hasPrefix) else { return }
        throw Obstacle("\(title) refuses the key \(Obstacle.name(key, in: database)): \(ErrorText.withoutArguments(text))")
    }

    func ask(_ command: KeyCommand, about keys: [Key], in database: Int) throws -> [ReplyValue] {
        try require(keys.map { (command, $0) }, in: database)
    }

    /// Returns `none` for a key that does not exist.
    func types(of keys: [Key], in database: Int) throws -> [String] { try ask(KeyCommand("TYPE"), about: keys, in: database).map { $0.text ?? "" } }

    func sizes(of keys: [Key], in database: Int) throws -> [SizedKey] {
        try zip(keys, ask(KeyCommand("MEMORY", "USAGE"), about: keys, in: database)).map { key, reply in
            let bytes = max(0, reply.wholeNumber ?? 0)
            guard bytes <= Self.keyBytesMax else {
                throw Obstacle("the key \(Obstacle.name(key, in: database)) has more than 512 MB; split it, or use native replication")
            }
            return (key, bytes)
        }
    }

    func dumps(of keys: [Key], in database: Int) throws -> [KeyDump] {
        let commands = [KeyCommand("DUMP"), KeyCommand("PEXPIRETIME")]
        let replies = try require(commands.flatMap { command in keys.map { (command, $0) } }, in: database)
        return keys.indices.map { index in
            let expiry = replies[keys.count + index].wholeNumber ?? -2
            let exists = replies[index] != .null && expiry != -2
            return KeyDump(key: keys[index], payload: exists ? replies[index].argument : nil, expiry: max(0, expiry))
        }
    }

    /// Reads with ordinary commands. A key that changes meanwhile may come out wrong, but is reported and copied again.
    func contents(of keys: [Key], in database: Int) throws -> [KeyContents] {
        let types = try types(of: keys, in: database)
        let reads = zip(types, keys).map { ((KeyType(rawValue: $0) ?? .string).read, $1) }
        let values = try require(reads, in: database, tolerating: ["WRONGTYPE", "ERR no such key"])
        let expiries = try ask(KeyCommand("PEXPIRETIME"), about: keys, in: database)
        var contents = keys.indices.map { index in
            guard types[index] != "none", let expiry = expiries[index].wholeNumber, expiry != -2 else { return KeyContents() }
            guard let type = KeyType(rawValue: types[index]) else { return KeyContents(unreadableType: types[index], expiry: expiry) }
            return values[index].errorText == nil ? KeyContents(type, value: values[index], expiry: expiry) : KeyContents()
        }
        let queries: [[KeyRequest]] = zip(contents, keys).map { value, key in value.fieldExpiryQueries.map { ($0, key) } }
        var times: ArraySlice<ReplyValue> = try require(Array(queries.joined()), in: database, tolerating: ["WRONGTYPE", "ERR unknown command"])[...]
        for index in keys.indices {
            contents[index].addFieldExpiries(times.prefix(queries[index].count))
            times = times.dropFirst(queries[index].count)
        }
        return contents
    }
}
