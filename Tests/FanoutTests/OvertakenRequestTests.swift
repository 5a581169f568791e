import RESP
import Testing

@testable import Fanout

@Suite("A refused request that a later one may have overtaken") struct OvertakenRequestTests {
    private func isFailed(_ refused: String, by error: String, before later: String) -> Bool {
        let encode = { (text: String) in CommandWriter.encode(text.split(separator: " ").map { Array($0.utf8) }) }
        let (request, reply) = (encode(refused), Array("-\(error)\r\n".utf8))
        return OvertakenRequest.error(for: request.span, refusedBy: reply.span, later: encode(later), .standard) != nil
    }

    @Test("gets an error instead of a retry", arguments: ["TRYAGAIN Multiple keys request during rehashing of slot", "ASK 1 127.0.0.1:7000"])
    func overtaken(error: String) {
        #expect(isFailed("DEL a b", by: error, before: "SET a new") && isFailed("MGET a b", by: error, before: "SET a new"))
        #expect(!isFailed("DEL a b", by: error, before: "SET c new") && !isFailed("MGET a b", by: error, before: "GET a"))
        #expect(!isFailed("DEL a b", by: error, before: "MSET a 1 b 2") && !isFailed("DEL a", by: error, before: "SET a new"))
        #expect(!isFailed("DEL a b", by: "MOVED 1 127.0.0.1:7000", before: "SET a new"))
    }
}
