import Forwarding
import TestSupport
import Testing

@testable import Upstream

@Suite("The parts of a shared link", .exclusive) struct SharedLinkPartTests {
    private let client = RequestLedger.Owner(slot: 1, generation: 1)

    @Test("a request is timed up to its own reply, and only once") func timing() {
        var timing = ReplyTiming()
        #expect(timing.answered(1, now: 50) == nil)
        timing.begin(for: client, place: 3, now: 100)
        #expect(timing.answered(2, now: 150) == nil && timing.isRunning)
        #expect(timing.answered(5, now: 180) == 80 && timing.owner == client)
        #expect(timing.answered(1, now: 200) == nil && timing.repliesLeft == 0)
    }

    @Test("only the pauses that hold up others use up the patience, and they add up") func patience() {
        var patience = ReaderPatience()
        patience.begin(for: client, now: 0)
        patience.end(heldUpOthers: false, now: 5000)
        patience.begin(for: client, now: 6000)
        patience.end(heldUpOthers: true, now: 6700)
        #expect(!patience.isPaused && !patience.isSpent(grace: 1000, now: 9000))
        patience.begin(for: client, now: 9000)
        #expect(patience.reader == client)
        #expect([9300, 9301].map { patience.isSpent(grace: 1000, now: $0) } == [false, true])
    }

    @Test("the slices of a request follow each other, and end with it") func slices() {
        var slices = RequestSlices([UInt8](repeating: 0, count: RequestSlices.sliceBytes + 5))
        #expect(slices.next()?.indices == 0..<RequestSlices.sliceBytes && slices.bytesLeft == 5)
        #expect(slices.next()?.count == 5 && slices.bytesLeft == 0)
        #expect(slices.next() == nil)
    }

    @Test("the reply that identifies the server is found by its place, also in pieces") func identification() {
        var translations = TranslatedReplies()
        translations.expectIdentification(after: 1)
        #expect(translations.isIdentifying && translations.replyCount == 2)
        var found: [[UInt8]?] = []
        for pieces in [["+OK\r\n"], ["$2\r\n", "id\r\n"]] {
            for piece in pieces { #expect(Array(piece.utf8).withUnsafeBytes { translations.replacement(for: $0) } == nil) }
            found.append(translations.answered(1))
        }
        #expect(found == [nil, Array("$2\r\nid\r\n".utf8)])
        #expect(translations.isEmpty && !translations.isIdentifying)
    }
}
