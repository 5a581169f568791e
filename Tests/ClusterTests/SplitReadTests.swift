import Bytes
import Cluster
import RESP
import Routing
import Testing

@Suite("An MGET that goes straight to the nodes") struct SplitReadTests {
    /// The keys b and c belong to node 7, a and d to node 9.
    private let map = ClusterMap(owners: (0..<HashSlot.count).map { $0 < 8192 ? 7 : 9 })

    /// Returns the client's reply if the nodes' replies arrive byte by byte, in turns; nil if the command takes the long way.
    private func reply(_ words: String, _ replies: [Int: [String]] = [:]) -> String? {
        var request: [UInt8] = []
        CommandWriter.append(words.split(separator: " ").map { Array($0.utf8) }, to: &request)
        var read = SplitRead()
        guard SplitRead.mayTake(request.span, map), read.divide(request.span, map) else { return nil }
        for part in 0..<read.partCount {
            let expected = replies[read.node(of: part)]?.count
            read.takeRequests(of: part) { _, count in #expect(count == expected) }
        }
        let streams = replies.mapValues { $0.flatMap { reply in reply.utf8.enumerated().map { ($1, $0 == reply.utf8.count - 1) } } }
        for index in 0..<(streams.values.map(\.count).max() ?? 0) {
            for (node, bytes) in streams where index < bytes.count {
                _ = [bytes[index].0].withUnsafeBytes { read.received($0, completing: bytes[index].1 ? 1 : 0, from: node) }
            }
        }
        var output = ByteBuffer()
        guard read.missingCount == 0, read.appendReply(to: &output) else { return nil }
        return String(decoding: output.readable, as: UTF8.self)
    }

    @Test("the values come in the order of the keys") func order() {
        let replies = [7: ["*1\r\n$-1\r\n", "*1\r\n$0\r\n\r\n"], 9: ["*1\r\n$4\r\n*1\r\n\r\n", "*1\r\n_\r\n"]]
        #expect(reply("mget a b c d", replies) == "*4\r\n$4\r\n*1\r\n\r\n$-1\r\n$0\r\n\r\n_\r\n")
    }

    @Test("anything but a value sends it the long way", arguments: ["-NOPERM no\r\n", "*0\r\n", "*1\r\n:1\r\n", "*1\r\n$9\r\nx\r\n"])
    func others(other: String) { #expect(reply("MGET a b", [9: ["*1\r\n_\r\n"], 7: [other]]) == nil) }

    @Test(
        "keys of one slot, many keys and other commands are not split",
        arguments: ["MGET a b {a}1", "MGET", "DEL a b", "MGET" + (0..<65).map { " k\($0)" }.joined()])
    func notSplit(words: String) { #expect(reply(words) == nil) }
}
