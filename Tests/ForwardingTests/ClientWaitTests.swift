import Forwarding
import Testing

@Suite("What a client waits for") struct ClientWaitTests {
    private func verdicts(_ change: (inout ClientWait.Peer) -> Void) -> [ClientWait: ClientWait.Verdict] {
        var peer = ClientWait.Peer()
        change(&peer)
        return Dictionary(uniqueKeysWithValues: ClientWait.allCases.map { ($0, ClientWait.verdict(on: peer, $0)) }).filter { $0.value != .goOn }
    }

    @Test("a hold counts before all else that a client waits for") func precedence() {
        var facts = ClientWait.Facts()
        #expect(ClientWait(facts) == .idle)
        let steps: [(WritableKeyPath<ClientWait.Facts, Bool>, ClientWait)] = [
            (\.isListening, .listening), (\.hasUnanswered, .inFlight), (\.isBlocked, .blocked), (\.isRedirected, .redirected), (\.isHeld, .held),
        ]
        for (fact, wait) in steps {
            facts[keyPath: fact] = true
            #expect(ClientWait(facts) == wait)
        }
    }

    @Test("only a client that awaits nothing runs into a timeout") func timeouts() {
        #expect(verdicts { $0.silentMilliseconds = 1_000_000 }.isEmpty)
        #expect(verdicts { $0.isIdleTimeOver = true } == [.idle: .close(.idleTimeout), .loggingIn: .close(.idleTimeout)])
        #expect(verdicts { $0.isLoginTimeOver = true } == [.loggingIn: .close(.loginTimeout)])
    }

    @Test("after a client has closed its side, the place of its request decides") func ends() {
        var expected: [ClientWait: ClientWait.Verdict] = [.held: .close(.leftInHold), .blocked: .halfCloseLink, .loggingIn: .close(.clientClosed)]
        #expect(verdicts { $0.input = .endsUnread } == expected)
        expected[.idle] = .close(.clientClosed)
        expected[.listening] = .close(.clientClosed)
        #expect(verdicts { $0.input = .ended } == expected)
    }

    @Test("a client that writes on and reads nothing for 30 s is overdue, and one that reads slowly is not") func stall() {
        var stall = OutputStall()
        let looks = [(0, 100), (30_000, 100), (31_000, 99), (61_000, 120), (61_001, 120)]
        #expect(looks.map { stall.isOverdue(unsentBytes: $1, now: $0) } == [false, false, false, false, true])
    }
}
