import Forwarding
import RESP
import Testing

@testable import Fanout
@testable import Routing

private struct Unreadable: Error {}

@Suite("Requests to all masters whose replies nobody gets") struct SilentRequestTests {
    private let links = RecordedLinks()
    private let session: ClusterSession

    init() {
        let owners = (0..<HashSlot.count).map { $0 < HashSlot.count / 2 ? 0 : 1 }
        session = ClusterSession(links, links, ClusterMap(owners: owners))
    }

    private func submit(_ words: String..., now: Int) {
        var request: [UInt8] = []
        CommandWriter.append(words.map { Array($0.utf8) }, to: &request)
        session.submit(request, now: now)
        session.flush()
    }

    private func answer(_ reply: String, from node: Int) {
        Array(reply.utf8).withUnsafeBytes { session.received($0, ends: [$0.count], from: node) }
    }

    @Test("A later reply waits until every master has answered") func laterRepliesWait() throws {
        session.submitSilently(CommandWriter.encode("SCRIPT", "LOAD", "x"), now: 1)
        // The slot of `b` is the first node's.
        submit("SET", "b", "1", now: 1)
        answer("$1\r\nx\r\n", from: 0)
        answer("+OK\r\n", from: 0)
        #expect(links.answers == "" && session.isWaiting)
        answer("$1\r\nx\r\n", from: 1)
        #expect(links.answers == "+OK\r\n" && !session.isWaiting)
    }

    @Test("A master that hangs does not hold up the replies of the others", arguments: [false, true])
    func hangingMastersHoldUpNobody(isUnreachable: Bool) throws {
        if isUnreachable { links.closed = [1] }
        session.submitSilently(CommandWriter.encode("SCRIPT", "LOAD", "x"), now: 1)
        submit("SET", "b", "1", now: 1)
        if !isUnreachable {
            answer("$1\r\nx\r\n", from: 0)
            answer("+OK\r\n", from: 0)
        }
        // A link that has to be opened gets more time.
        let patience = ClusterSession.patienceMilliseconds + (isUnreachable ? ClusterSession.substituteMilliseconds : 0)
        session.pump(now: patience)
        #expect(links.answers == "")
        session.pump(now: 1 + patience)
        if isUnreachable { answer("+OK\r\n", from: 0) }
        #expect(links.answers == "+OK\r\n")
        guard !isUnreachable else { return }
        // What comes too late is nobody's, and later replies of the same master are in their places.
        submit("SET", "a", "1", now: 100)
        answer("$1\r\nx\r\n", from: 1)
        #expect(links.answers == "+OK\r\n")
        answer("+LATER\r\n", from: 1)
        #expect(links.answers == "+OK\r\n+LATER\r\n" && session.isIdle)
    }

    @Test("What any master can answer is asked of another one if the first one hangs") func substitutes() throws {
        submit("PING", now: 1)
        session.pump(now: 100)
        #expect(links.sent[1] == nil && session.isWaiting)
        session.pump(now: 1 + ClusterSession.substituteMilliseconds)
        #expect(links.sent[1] == links.sent[0])
        answer("+PONG\r\n", from: 1)
        #expect(links.answers == "+PONG\r\n")
        // The first one wakes up, and its reply is nobody's.
        answer("-BUSY\r\n", from: 0)
        session.pump(now: 1000)
        #expect(links.answers == "+PONG\r\n" && session.isIdle && !session.isWaiting)
    }
}
