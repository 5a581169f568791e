import Access
import Bytes
import RESP
import Routing

/// Makes `CONFIG GET databases` tell how many databases SELECT accepts. A node of a cluster says 16 although it has one, and a library
/// that believes this sends a SELECT without a look at the reply, and writes to database 0.
struct DatabaseCount {
    private static let setting: [UInt8] = Array("databases".utf8)
    /// Valkey's number for a cluster. Other servers do not know it.
    private static let clusterSetting: [UInt8] = Array("cluster-databases".utf8)

    /// Nil if the node decides.
    private let fixedCount: Int?
    /// Whether the node is asked for more than the client has asked.
    private let addsClusterSetting: Bool

    /// Returns nil unless `request` asks for the number of databases, and the servers of `pool` may tell a wrong one.
    ///
    /// - Parameter takesSeveralPatterns: whether the servers accept CONFIG GET with more than one pattern.
    static func rewritten(_ request: Span<UInt8>, pool: Int, _ map: ShardMap, takesSeveralPatterns: @autoclosure () -> Bool) -> ServerRequest? {
        var reader: ReplyReader = ReplyReader()
        guard reader.next(in: request) != nil, let name = reader.nextBulkString(in: request), CommandWord.equals(request.extracting(name), "CONFIG")
        else { return nil }
        let words: [[UInt8]] = RequestArguments.all(of: request)
        let isStandalone: Bool = map.routes?.isStandalone(pool: pool) ?? false
        guard isStandalone || map.cluster(ofPool: pool) != nil, asks(words, for: setting) else { return nil }
        let adds: Bool = !isStandalone && !asks(words, for: clusterSetting) && takesSeveralPatterns()
        let count: DatabaseCount = DatabaseCount(fixedCount: isStandalone ? DatabaseTag.databases.count : nil, addsClusterSetting: adds)
        return ServerRequest(CommandWriter.encode(adds ? words + [clusterSetting] : words), rewrite: .databases(count))
    }

    private static func asks(_ words: [[UInt8]], for name: [UInt8]) -> Bool {
        guard words.count > 2, CommandWord.equals(words[1], "GET") else { return false }
        return words[2...].contains { word in
            let pattern: [UInt8] = word.map(ASCII.lowercased)
            return GlobPattern.matches(pattern.span, name.span)
        }
    }

    /// Returns the client's reply, in the protocol of the server's.
    func applied(to reply: [UInt8]) -> [UInt8] {
        guard let elements = ReplyValue(reply.span)?.elements else { return reply }
        var pairs: [[ReplyValue]] = stride(from: 1, to: elements.count, by: 2).map { [elements[$0 - 1], elements[$0]] }
        let told: ReplyValue? = pairs.first { Self.names($0, Self.clusterSetting) }?.last
        let count: ReplyValue = fixedCount.map { .bulkString(Array("\($0)".utf8)) } ?? told ?? .bulkString(Array("1".utf8))
        if addsClusterSetting {
            pairs.removeAll { Self.names($0, Self.clusterSetting) }
        }
        let corrected: [ReplyValue] = pairs.flatMap { Self.names($0, Self.setting) ? [$0[0], count] : $0 }
        return ReplyWriter.bytes(of: .map(corrected), protocolVersion: reply.first == UInt8(ascii: "%") ? 3 : 2)
    }

    /// A server repeats a name in the client's spelling.
    private static func names(_ pair: [ReplyValue], _ name: [UInt8]) -> Bool { pair[0].text?.utf8.map(ASCII.lowercased) == name }
}
