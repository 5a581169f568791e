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

    func matches(_ other: KeyDump) -> Bool {
        expiry == other.expiry && payload?.dropLast(Self.footerBytes) == other.payload?.dropLast(Self.footerBytes)
    }
}

/// The source or the target, with keys and databases as the source names them.
protocol Keyspace {
    var title: String { get }
    /// Returns one reply for each request, errors included.
    func run(_ requests: [KeyRequest], in database: Int) throws -> [ReplyValue]
}

extension Keyspace {
    /// Throws the first error that does not begin with one of `tolerated`.
    @discardableResult func require(_ requests: [KeyRequest], in database: Int, tolerating tolerated: [String] = []) throws -> [ReplyValue] {
        guard !requests.isEmpty else { return [] }
        let replies = try run(requests, in: database)
        for (request, reply) in zip(requests, replies) {
            guard case .error(let text) = reply, !tolerated.contains(where: text.hasPrefix) else { continue }
            throw Obstacle("\(title) refuses the key \(Obstacle.name(request.key, in: database)): \(ErrorText.withoutArguments(text))")
        }
        return replies
    }

    func ask(_ command: KeyCommand, about keys: [Key], in database: Int) throws -> [ReplyValue] {
        try require(keys.map { (command, $0) }, in: database)
    }

    /// Returns nil for a key that does not exist.
    func types(of keys: [Key], in database: Int) throws -> [KeyType?] {
        try zip(keys, ask(KeyCommand("TYPE"), about: keys, in: database)).map { key, reply in
            let name = reply.text ?? ""
            if let type = KeyType(rawValue: name) { return type }
            guard name != "none" else { return nil }
            throw Obstacle(
                "the key \(Obstacle.name(key, in: database)) has the type \(name), and only strings, lists, sets, sorted sets, hashes and streams "
                    + "can be moved; remove such keys, or use native replication")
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
        let reads = zip(types, keys).map { (($0 ?? .string).read, $1) }
        let values = try require(reads, in: database, tolerating: ["WRONGTYPE", "ERR no such key"])
        let expiries = try ask(KeyCommand("PEXPIRETIME"), about: keys, in: database)
        var contents = keys.indices.map { index in
            guard let type = types[index], values[index].errorText == nil, let expiry = expiries[index].wholeNumber, expiry != -2 else {
                return KeyContents()
            }
            return KeyContents(type, value: values[index], expiry: expiry)
        }
        let hashes = keys.indices.filter { !contents[$0].fields.isEmpty }
        let queries = hashes.map { (contents[$0].fieldExpiryQuery, keys[$0]) }
        let times = try require(queries, in: database, tolerating: ["WRONGTYPE", "ERR unknown command"])
        for (index, reply) in zip(hashes, times) { contents[index].addFieldExpiries(reply) }
        return contents
    }
}
