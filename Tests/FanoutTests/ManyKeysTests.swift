import Fanout
import RESP
import Routing
import Testing

@Suite("Commands with many keys") struct ManyKeysTests {
    @Test(
        "each slot gets one command at its owner, and the values return in the order of the keys", arguments: [2, 20, 64, 65, 1000, 4097],
        [3, 100, 5000])
    func values(keyCount: Int, tagCount: Int) throws {
        // The nodes' numbers differ only above their sixth bit, and the values are of all sizes.
        let owner = { (slot: Int) in slot % 200 * 64 }
        let keys = (0..<keyCount).map { Array("{\($0 % tagCount)}".utf8) + Array(repeating: UInt8(ascii: "k"), count: $0 % 70 * 20) }
        let links = RecordedLinks()
        let session = ClusterSession(links, links, ClusterMap(owners: (0..<HashSlot.count).map(owner)))
        let request = encoded([Array("MGET".utf8)] + keys)
        session.submit(request, now: 1)
        session.flush()
        var slots: [Int] = []
        for (node, text) in links.sent {
            for part in text.split(separator: "*").map({ Array("*\($0)".utf8) }) {
                let asked = Array(RequestArguments.all(of: part.span).dropFirst())
                let own = Set(asked.map { HashSlot.of($0.span) })
                #expect(own.map(owner) == [node])
                slots += own
                encoded(asked).withUnsafeBytes { session.received($0, ends: [$0.count], from: node) }
            }
        }
        #expect(slots.count == Set(slots).count)
        #expect(Array(links.answers.utf8) == encoded(keys))
    }

    private func encoded(_ words: [[UInt8]]) -> [UInt8] {
        var bytes: [UInt8] = []
        CommandWriter.append(words, to: &bytes)
        return bytes
    }
}
