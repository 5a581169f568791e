import Testing

@testable import Fanout
@testable import Routing

@Suite("Slots") struct HashSlotTests {
    @Test(
        "a key has the slot that CLUSTER KEYSLOT tells",
        arguments: [
            ("k1", 12706), ("k2", 449), ("k3", 4576), ("foo", 12182), ("bar", 5061), ("hello", 866), ("", 0), ("{bar}x", 5061), ("x{bar}{foo}", 5061),
        ]) func slots(_ key: String, _ slot: Int)
    { #expect(HashSlot.of(Array(key.utf8).span) == slot) }

    @Test("an empty tag counts for nothing, and a tag ends at the first brace after it") func tags() {
        func slot(_ key: String) -> Int { HashSlot.of(Array(key.utf8).span) }
        #expect(slot("{}x") != slot("") && slot("foo{}{bar}") != slot("bar"))
        #expect(slot("{{bar}}zap") == slot("{bar") && slot("foo{bar}{zap}") == slot("bar"))
        #expect(slot("{bar") != slot("bar"))
    }
}
