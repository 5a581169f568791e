import Testing

@testable import Forwarding

@Suite("Open scans") struct OpenScansTests {
    private final class Instance {
        private var scans = OpenScans()
        var server = OpenScans.Issuer(address: "a", process: 1)
        var now = 0

        func failOver() { server = OpenScans.Issuer(address: "b", process: 2) }

        /// Returns whether the page is served. `next` is nil for a reply that is not read.
        @discardableResult func scan(_ cursor: UInt64, next: UInt64?, by client: UInt32 = 1, of subject: UInt64 = 0) -> Bool {
            let owner = RequestLedger.Owner(slot: client, generation: 1)
            let page = OpenScans.Page(subject: subject, cursor: cursor, client: .init(loop: 0, owner: owner), server: server)
            guard !scans.refuses(page, now: now) else { return false }
            scans.answered(page, next: next, now: now)
            return true
        }
    }

    private let instance = Instance()
    /// The cursors of a table of 8 buckets, in their order.
    private let order: [UInt64] = [0, 4, 2, 6, 1, 5, 3, 7, 0]

    @Test("a finished scan leaves nothing that a later one could match", arguments: [true, false]) func finished(isRead: Bool) {
        for (cursor, next) in zip(order, order.dropFirst()) { instance.scan(cursor, next: isRead ? next : nil) }
        instance.failOver()
        for cursor in order.dropFirst().dropLast() { #expect(instance.scan(cursor, next: 0)) }
    }

    @Test("a scan that alternates between instances passes the cursor of an abandoned one") func alternating() {
        instance.scan(0, next: 5)
        instance.failOver()
        #expect(instance.scan(4, next: 2, by: 2))
        #expect(instance.scan(5, next: 3, by: 3))
    }

    @Test("a cursor that the new master has issued again is valid, except for the client that has it from the former one") func issuedAgain() {
        instance.scan(0, next: 4)
        instance.failOver()
        instance.scan(0, next: 4, by: 2)
        #expect(!instance.scan(4, next: 2))
        #expect(instance.scan(4, next: 2, by: 3))
        instance.scan(0, next: 4)
        #expect(instance.scan(4, next: 2))
    }

    @Test("a cursor of the former master is refused on any connection, for its key only, and not for ever") func refused() {
        instance.scan(0, next: 4)
        instance.failOver()
        instance.now = 86_400_000
        #expect(instance.scan(4, next: 0, of: 9))
        #expect(!instance.scan(4, next: 2, by: 2))
        #expect(!instance.scan(4, next: 2))
        instance.now += OpenScans.refusalMilliseconds
        #expect(instance.scan(4, next: 2))
    }

    @Test("each of several scans with the same cursors is refused", arguments: [true, false]) func sideBySide(isRead: Bool) {
        for client: UInt32 in 1...3 { instance.scan(0, next: isRead ? 4 : nil, by: client) }
        instance.scan(4, next: 0, by: 3)
        instance.failOver()
        #expect(!instance.scan(4, next: 2))
        instance.scan(0, next: isRead ? 6 : nil)
        #expect(!instance.scan(4, next: 2, by: 2))
    }

    @Test("a server is known by its run id, and by its address where that is unknown") func identity() {
        let server = OpenScans.Issuer(address: "a", process: 1)
        #expect(server.mayBe(.init(address: "b", process: 1)))
        #expect(!server.mayBe(.init(address: "a", process: 2)))
        #expect(server.mayBe(.init(address: "a", process: ScanCursor.unmarked)))
        #expect(!server.mayBe(.init(address: "b", process: ScanCursor.unmarked)))
    }

    @Test("abandoned scans are forgotten, and requests for the first page push out no other scan") func bounds() {
        instance.scan(0, next: 4, of: 1)
        for subject in 0..<(2 * OpenScans.generationMax) { instance.scan(0, next: 4, of: UInt64(subject) + 2) }
        instance.scan(0, next: 6)
        for _ in 0...OpenScans.perSubjectMax { instance.scan(0, next: 4, by: 2) }
        instance.failOver()
        #expect(instance.scan(4, next: 2, of: 1))
        #expect(!instance.scan(6, next: 1))
    }
}
