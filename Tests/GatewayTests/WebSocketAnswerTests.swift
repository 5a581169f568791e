import Gateway
import Testing

@Suite("The gateway's own errors over a WebSocket") struct WebSocketAnswerTests {
    private func rawText(_ answer: GatewayAnswer, _ rules: GatewayRules = GatewayRules()) -> String {
        var frame: [UInt8] = []
        WebSocketAnswer.append(answer, isRaw: true, rules, to: &frame)
        return String(decoding: frame.dropFirst(2), as: UTF8.self)
    }

    @Test("a raw client can tell by the code that a write may have run") func unknownOutcome() {
        #expect(rawText(.outcomeUnknown) == "-UNKNOWN the connection to the master was lost; whether the command was run is unknown\r\n")
        #expect(rawText(.masterUnavailable).hasPrefix("-ERR "))
        #expect(rawText(.outcomeUnknown, GatewayRules(isWebdis: true)).hasPrefix("-ERR "))
    }
}
