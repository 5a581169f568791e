import Testing

@testable import Fanout
@testable import Routing

@Suite("Tokens for what a client has written") struct SyncTokenTests {
    @Test("a token means its time, and one that is not ours means now")
    func times() {
        #expect(SyncToken.time(SyncToken.text(wroteAt: 500), now: 900) == 500)
        #expect(SyncToken.time(SyncToken.text(wroteAt: 1000), now: 900) == 900, "nobody can make a client wait for the future")
        #expect(SyncToken.time(SyncToken.text(wroteAt: -5), now: 900) == 0)
        #expect(SyncToken.time([], now: 900) == 0)
        for other in ["x", "1.500", "\(String(decoding: SyncToken.text(wroteAt: 1), as: UTF8.self))x"] {
            #expect(SyncToken.time(Array(other.utf8), now: 900) == 900)
        }
    }
}
