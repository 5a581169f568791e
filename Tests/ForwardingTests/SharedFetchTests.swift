import Cache
import Forwarding
import RESP
import Testing

@Suite("Clients that wait for the same key") struct SharedFetchTests {
    @Test("they share one more read if theirs was outdated or held up, and then ask Redis themselves", arguments: [false, true])
    func oneMore(isHeldUp: Bool) throws {
        var cache = LoneCache().cache
        let (request, key) = (CommandWriter.encode("GET", "k"), 17..<18)
        var (fetched, rounds): (KeyCache.Fetched?, [String]) = (nil, [])
        for number in 1...3 {
            let answers = (0..<3).map { slot in
                let client = RequestLedger.Owner(slot: UInt32(slot), generation: 1)
                if let fetched { cache.hand(fetched, to: client) }
                return "\(cache.read(request.span, key: key, SessionState(), for: client, now: 0))"
            }
            rounds.append(answers.joined(separator: " "))
            if !isHeldUp { cache.reportedChange(of: request.span.extracting(key)) }
            fetched = cache.fetched(number, isHeldUp ? nil : Array("+v\r\n".utf8), expiresIn: isHeldUp ? nil : .never, wasHeldUp: isHeldUp, now: 0)
        }
        #expect(rounds == ["fetch(1) wait wait", "fetch(2) wait wait", "ask ask ask"])
    }
}
