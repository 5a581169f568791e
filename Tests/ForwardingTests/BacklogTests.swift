import Forwarding
import Testing

@Suite("Backlogs on shared links") struct BacklogTests {
    private func client(_ slot: Int) -> RequestLedger.Owner { RequestLedger.Owner(slot: UInt32(slot), generation: 1) }

    /// Returns how many short requests fill a link.
    private func fillingCount(_ backlog: LinkBacklog) -> Int {
        var ledger = RequestLedger()
        while !backlog.isFull(ledger) {
            [UInt8](repeating: 0, count: 32).withUnsafeBytes { ledger.append(client(0), $0) }
        }
        return ledger.count
    }

    @Test("a link is full at 16 KB of requests, or 64 KB of expected replies") func full() {
        var backlog = LinkBacklog()
        #expect(fillingCount(backlog) == 512)
        for _ in 0..<50 {
            backlog.repliesArrived(2, byteCount: 40_000)
        }
        backlog.replyIsUnfinished(knownBytes: 0)
        #expect(fillingCount(backlog) == 4)
        backlog.replyIsUnfinished(knownBytes: 1 << 30)
        #expect(fillingCount(backlog) == 1)
        #expect(fillingCount(LinkBacklog(like: backlog)) == 4)
    }

    @Test("more clients move only while the moved replies are small") func moves() {
        var moves = ReadMoves()
        #expect(moves.allowance(now: 5000) == 1)
        moves.clientsMoved([client(1)], now: 5000)
        moves.sawLargeReplies(for: client(9), now: 5001)
        #expect(moves.allowance(now: 5002) == 4)
        var movedCount = 0
        for now in 5003..<15_000 where moves.allowance(now: now) > 0 {
            moves.clientsMoved([client(now)], now: now)
            moves.sawLargeReplies(for: client(now), now: now)
            movedCount += 1
        }
        #expect(movedCount == 8)
        #expect(moves.allowance(now: 30_000) == 1)
    }
}
