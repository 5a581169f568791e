import Forwarding
import RESP
import Testing

@Suite("A client's backlog behind paused writes") struct PausedWritesTests {
    private let write = request("SET k " + String(repeating: "x", count: 10_000))
    private let ok = "+OK\r\n"

    /// Returns a session in which twelve writes reach three quarters of the memory.
    private func sessionWithLittleMemory() -> ClientSession {
        ClientSession(SessionRules(limits: RESPLimits(), authentication: nil, clientMemoryBytes: 150_000))
    }

    /// Offers a pipeline of 40 writes to the client's own link. Returns how many of them are sent.
    private func sendPipeline(_ session: inout ClientSession) -> Int {
        let pipeline = Array(repeatElement(write, count: 40).joined())
        var start = 0
        while start < pipeline.count, case .forward(let end) = session.next(pipeline, from: start) {
            start = end
        }
        return start / write.count
    }

    @Test("a client that has its link for a pause sends no write that a failover could not send again")
    func keptForFailover() {
        var session = sessionWithLittleMemory()
        session.writesWait = true
        #expect(session.next(write) == .needLink(end: write.count))
        session.pinned()
        #expect(sendPipeline(&session) == 12)
        session.answered(ok)
        #expect(sendPipeline(&session) == 1)
        let returned = session.ownLinkLost(unsentBytes: 12 * write.count, replyHasBegun: false)
        #expect(returned == Array(repeating: .resend(write), count: 12))
    }

    @Test("a client without state returns to the shared link after one round trip", arguments: [true, false])
    func returnsToSharedLink(isLinkReadyInPause: Bool) {
        var session = sessionWithLittleMemory()
        session.writesWait = true
        session.pinned()
        session.writesWait = isLinkReadyInPause
        let sentCount = sendPipeline(&session)
        #expect(sentCount == (isLinkReadyInPause ? 12 : 11))
        session.writesWait = false
        for _ in 0..<sentCount {
            #expect(sendPipeline(&session) == 0)
            session.answered(ok)
        }
        expect(session.isPinOver)
    }

    @Test("a write that would pass in pieces waits for room too")
    func streamed() {
        var session = sessionWithLittleMemory()
        let beginning = Array(request("SET k " + String(repeating: "x", count: 100_000))[..<70_000])
        session.writesWait = true
        session.pinned()
        #expect(sendPipeline(&session) == 12)
        #expect(session.next(beginning) == .wait)
        for _ in 0..<12 {
            session.answered(ok)
        }
        #expect(session.next(beginning) == .forward(end: beginning.count))
    }

    @Test("a client that stays on its link for large replies sends whole pipelines once it has caught up")
    func limitEndsDespiteLargeReplies() {
        var session = sessionWithLittleMemory()
        session.writesWait = true
        session.pinned()
        for (isPaused, expectedCount) in [(true, 12), (false, 40)] {
            session.writesWait = isPaused
            session.window.sawLargeReply()
            #expect(sendPipeline(&session) == expectedCount)
            for _ in 0..<expectedCount {
                session.answered(ok)
            }
        }
    }

    @Test("a client that keeps its link sends whole pipelines before the pause, and again once it has caught up")
    func limitEndsWithBacklog() {
        var session = sessionWithLittleMemory()
        session.runs("CLIENT NO-EVICT on")
        for (isPaused, expectedCount) in [(false, 40), (true, 12), (false, 40)] {
            session.writesWait = isPaused
            #expect(sendPipeline(&session) == expectedCount)
            for _ in 0..<expectedCount {
                session.answered(ok)
            }
        }
    }
}
