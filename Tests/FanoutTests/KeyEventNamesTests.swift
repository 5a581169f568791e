import Routing
import Testing

@Suite("Events about keys without their prefixes") struct KeyEventNamesTests {
    private let routes = KeyRoutes([
        .init(prefix: Array("old:".utf8), pool: 1, removesPrefix: true), .init(prefix: Array("kept:".utf8), pool: 1, removesPrefix: false),
        .init(prefix: [], pool: 0, removesPrefix: false),
    ])

    private func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    @Test("a pool that keeps all prefixes needs none") func needless() { #expect(KeyEventNames(routes, pool: 0) == nil) }

    @Test(
        "a channel about one key has the server's name for it",
        arguments: [
            ("__keyspace@0__:old:7", "__keyspace@0__:7"), ("__keyspace@0__:kept:7", "__keyspace@0__:kept:7"),
            ("__keyevent@0__:old:7", "__keyevent@0__:old:7"), ("old:7", "old:7"),
        ])
    func channels(channel: String, asked: String) throws {
        #expect(text(try #require(KeyEventNames(routes, pool: 1)).serverChannel(for: Array(channel.utf8))) == asked)
    }

    @Test(
        "a pattern is widened only if it says something of keys",
        arguments: [
            ("__keyspace@0__:old:*", "__keyspace@*"), ("__keyspace@*__:*:7", "__keyspace@*"), ("__key*old*", "__key*"), ("*:7", "*"),
            ("__keyspace@0__:*", "__keyspace@0__:*"), ("__key*__:*", "__key*__:*"), ("*", "*"), ("news.*", "news.*"),
            ("__keyevent@*__:exp*", "__keyevent@*__:exp*"),
        ])
    func patterns(pattern: String, asked: String) throws {
        #expect(text(try #require(KeyEventNames(routes, pool: 1)).serverPattern(for: Array(pattern.utf8))) == asked)
    }

    @Test(
        "a message names its key as clients do",
        arguments: [
            ("__keyevent@0__:del", "7", ["__keyevent@0__:del old:7"]), ("__keyspace@0__:7", "del", ["__keyspace@0__:old:7 del"]),
            ("__keyevent@0__:del", "kept:7", ["__keyevent@0__:del kept:7", "__keyevent@0__:del old:kept:7"]), ("news", "7", ["news 7"]),
            ("__subkeyevent@0__:hset", "3:a|b|1:f", ["__subkeyevent@0__:hset 7:old:a|b|1:f"]),
            ("__subkeyevent@0__:hset", "2:a", ["__subkeyevent@0__:hset 2:a"]), ("__subkeyevent@0__:hset", "-1:a", ["__subkeyevent@0__:hset -1:a"]),
            ("__subkeyspaceitem@0__:7\nf\ng", "hset", ["__subkeyspaceitem@0__:old:7\nf\ng hset"]),
            ("__subkeyspaceevent@0__:hset|a|b", "1:f", ["__subkeyspaceevent@0__:hset|old:a|b 1:f"]),
        ])
    func messages(channel: String, payload: String, told: [String]) throws {
        let messages = try #require(KeyEventNames(routes, pool: 1)).clientMessages(channel: Array(channel.utf8), payload: Array(payload.utf8))
        #expect(messages.map { "\(text($0.channel)) \(text($0.payload))" } == told)
    }
}
