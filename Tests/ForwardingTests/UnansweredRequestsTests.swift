import Forwarding
import RESP
import Testing

@Suite("The errors for the requests that a connection leaves unanswered") struct UnansweredRequestsTests {
    private let dropped = RequestFailure.dropped.reply

    @Test("each whole request gets one error, wherever the input is split") func split() {
        let input = requests("SET k " + String(repeating: "x", count: 40), "PING") + bytes("\r\nINCR n\r\n") + request("GET k").dropLast()
        for place in 0...input.count {
            var unanswered = UnansweredRequests(limits: RESPLimits())
            let (first, second) = (Array(input[..<place]), Array(input[place...]))
            let count = unanswered.add(input: first.span) + unanswered.add(input: second.span)
            #expect(count == 3)
            #expect(unanswered.takeReplies(bytesMax: .max) == dropped + dropped + dropped)
        }
    }

    @Test("only a request that cannot have run counts as dropped") func verdicts() {
        var unanswered = UnansweredRequests(limits: RESPLimits())
        let transaction = requests("MULTI", "INCR n", "EXEC")
        let count = unanswered.add([.reply(bytes(":1\r\n")), .unknown, .rerun(request("GET k")), .resend(transaction)])
        #expect(count == 3)
        let unknown = RequestFailure.unknown.reply
        let expected = [bytes(":1\r\n"), unknown, unknown, dropped, dropped, dropped].flatMap(\.self)
        #expect(unanswered.takeReplies(bytesMax: .max) == expected)
    }

    @Test("the errors of a long pipeline leave in slices") func slices() {
        var unanswered = UnansweredRequests(limits: RESPLimits())
        let input = bytes(String(repeating: "PING\r\n", count: 5))
        _ = unanswered.add(input: input.span)
        let counts = (0..<4).map { _ in unanswered.takeReplies(bytesMax: 2 * dropped.count).count / dropped.count }
        #expect(counts == [2, 2, 1, 0])
    }
}
