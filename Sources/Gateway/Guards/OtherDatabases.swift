import Bytes
import RESP

/// The commands that name another database than the one in which they run, or that are about the whole server.
enum OtherDatabases {
    private static let names: [StaticString] = ["MOVE", "SWAPDB", "MIGRATE", "FLUSHALL"]

    /// - Parameters:
    ///   - request: a complete array of bulk strings, with its command at `name`.
    ///   - database: the database in which it runs.
    static func areReached(by request: Span<UInt8>, name: Range<Int>, from database: Int) -> Bool {
        let word: Span<UInt8> = request.extracting(name)
        if names.contains(where: { ASCII.equalsIgnoringCase(word, $0) }) { return true }
        if ASCII.equalsIgnoringCase(word, "COPY") {
            let options: ArraySlice<[UInt8]> = RequestArguments.all(of: request).dropFirst(3)
            return zip(options, options.dropFirst()).contains { ASCII.equalsIgnoringCase($0, "DB") && $1 != Array(String(database).utf8) }
        }
        if let subscription = SubscriptionCommand(word) {
            let own: [[UInt8]] = ["__keyspace@\(database)__", "__keyevent@\(database)__"].map { Array($0.utf8) }
            let channels: [[UInt8]] = RequestArguments.all(of: request).dropFirst().filter { channel in !own.contains { channel.starts(with: $0) } }
            return ConfinedCommand.tellsOfKeys(subscription, channels[...])
        }
        var reader = ReplyReader()
        guard case .array? = reader.next(in: request), case .bulkString? = reader.next(in: request) else { return true }
        return AdministrativeCommand.isNamed(word, request.extracting(reader.nextBulkString(in: request) ?? 0..<0))
    }
}
