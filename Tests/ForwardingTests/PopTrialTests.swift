import RESP
import Testing

@testable import Forwarding

@Suite("Trials of pops") struct PopTrialTests {
    private func encoded(_ line: String) -> [UInt8] { CommandWriter.encode(line.split(separator: " ").map { Array($0.utf8) }) }

    @Test("only a pop whose job cannot be lost, and whose timeout is valid, is tried") func tried() {
        func trial(_ line: String) -> [UInt8]? {
            var output: [UInt8] = []
            let request = encoded(line)
            return PopTrial.append(request.span, to: &output) ? output : nil
        }
        #expect(trial("brpop a b 0") == OwnCommand.encode("MULTI") + encoded("brpop a b 0.002") + OwnCommand.encode("EXEC"))
        for line in [
            "XREADGROUP GROUP g c BLOCK 1 noack STREAMS s >",
            "BZPOPMIN a 1", "BRPOP a 1e400", "BRPOP a .", "XREADGROUP GROUP g c BLOCK 01 STREAMS s >", "XREADGROUP GROUP g c BLOCK 1.5 STREAMS s >",
        ] {
            #expect(trial(line) == nil, "\(line)")
        }
    }

    @Test("a pop runs again only if its trial has certainly taken nothing") func verdicts() {
        let pop = encoded("BRPOP a 0")
        func verdict(after replies: String) -> ReturnedRequest { PopTrial.verdict(on: pop, from: [.reply(Array(replies.utf8))]) }
        #expect(PopTrial.verdict(on: pop, from: ReturnedRequest.transaction(commandCount: 3, endingIn: .unknown)) == .unknown)
        #expect(PopTrial.verdict(on: pop, from: [.resend(encoded("MULTI"))]) == .resend(pop))
        #expect(verdict(after: "+OK\r\n+QUEUED\r\n*1\r\n*-1\r\n") == .resend(pop))
        #expect(verdict(after: "+OK\r\n+QUEUED\r\n*1\r\n$0\r\n\r\n") == .reply(Array("$0\r\n\r\n".utf8)))
        #expect(verdict(after: "-NOPERM\r\n$1\r\nx\r\n-ERR EXEC without MULTI\r\n") == .reply(Array("$1\r\nx\r\n".utf8)))
    }

    @Test("a worker whose jobs only seem to come at once wastes few trials") func backoff() {
        var (history, trials) = (PopHistory(), 0)
        for _ in 0..<10_000 {
            if history.isQueueBusy {
                trials += 1
                history.trialFoundNothing()
            }
            history.popAnswered(withJobAtOnce: true)
        }
        #expect(trials == 15)
    }
}
