import Bytes
import Forwarding
import RESP
import Testing

extension ClientSession {
    /// Returns the replies that the session gives itself, without a link.
    fileprivate mutating func answers(_ lines: String...) -> [String] {
        var answers: [String] = []
        for line in lines {
            let input = request(line)
            guard case .answer(let reply, let end) = next(input) else { return answers + ["\(line) is not answered"] }
            #expect(end == input.count)
            answers.append(text(reply))
        }
        return answers
    }
}

/// What happens to a client's requests when its own link is lost.
@Suite("Loss of a client's own link") struct LostLinkTests {
    /// A client whose own link was lost, and what became of its requests in flight.
    private struct LostLink: ~Copyable {
        var session: ClientSession
        let returned: [ReturnedRequest]?
    }

    /// Returns a client that had run `before` and sent `inFlight` when its link was lost.
    private func lost(
        before: [(String, String)] = [], protocolVersion: Int = 2, inFlight: [String] = [], unsentBytes: Int = 0, replyHasBegun: Bool = false,
        firstRanNot: Bool = false
    ) -> LostLink {
        var session = session()
        session.greeted(protocolVersion, name: nil)
        for (line, reply) in before { session.runs(line, reply) }
        for line in inFlight { session.sends(line) }
        let returned = session.ownLinkLost(unsentBytes: unsentBytes, replyHasBegun: replyHasBegun, firstRanNot: firstRanNot)
        expect(!session.isPinned)
        return LostLink(session: session, returned: returned)
    }

    private let ok = "+OK\r\n"
    private let queued = "+QUEUED\r\n"

    @Test("a transaction that a reload has cut off, and that is aborted for lack of a master, leaves nothing to restore")
    func abortedAfterReload() {
        var session = session()
        session.runs("MULTI", ok)
        session.runs("SET k v", queued)
        _ = session.ownLinkLost(unsentBytes: 0, replyHasBegun: false, isForReload: true)
        expect(session.needsRestoration)
        expect(session.answers("EXEC")[0].hasPrefix("-EXECABORT"))
        expect(!session.needsRestoration)
    }

    // MARK: Single commands

    @Test("a write that may have run has an unknown outcome; one that cannot have run, and every read, runs again")
    func single() {
        #expect(lost(inFlight: ["EVAL x 0"]).returned == [.unknown])
        #expect(lost(inFlight: ["EVAL x 0"], unsentBytes: 1).returned == [.resend(request("EVAL x 0"))])
        #expect(lost(inFlight: ["EVAL x 0"], firstRanNot: true).returned == [.resend(request("EVAL x 0"))])
        #expect(lost(inFlight: ["EVAL_RO x 0"]).returned == [.rerun(request("EVAL_RO x 0"))])
        #expect(
            lost(inFlight: ["CLIENT LIST", "SET k v", "GET k"]).returned == [.rerun(request("CLIENT LIST")), .unknown, .rerun(request("GET k"))])
    }

    @Test(
        "a script behind a read counts as a write to all keys, or to those that it declares if scripts declare them",
        arguments: [
            ("EVAL x 1 limit", true), ("FCALL f 1 limit page", true), ("EVALSHA x 2 limit page", false), ("EVAL x 0", false),
            ("EVAL x 2 limit limit:mastergate-absent", false),
        ])
    func readBeforeScript(script: String, runsAgain: Bool) {
        let read = "EVAL_RO x 1 page"
        #expect(lost(inFlight: [read, script]).returned == [.unknown, .unknown])
        let rules = SessionRules(limits: RESPLimits(), authentication: nil)
        rules.scriptsDeclareKeys = { true }
        var session = ClientSession(rules)
        session.pinned(now: 0)
        for line in [read, script] { session.sends(line) }
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [runsAgain ? .rerun(request(read)) : .unknown, .unknown])
    }

    @Test("a read that has already cost a link is not repeated again, unless it waited for long since then")
    func reruns() {
        func lostAgain(_ line: String, after age: Int) -> [ReturnedRequest]? {
            var session = ClientSession(SessionRules(limits: RESPLimits(), authentication: nil, rerunAgeMax: 1000))
            session.pinned(now: 0)
            session.isRerunning = true
            session.sends(line)
            session.isRerunning = false
            session.timePassed(now: age)
            return session.ownLinkLost(unsentBytes: 0, replyHasBegun: false)
        }
        #expect(lostAgain("EVAL_RO x 0", after: 10) == [.unknown])
        #expect(lostAgain("XREAD BLOCK 0 STREAMS s 5", after: 10) == [.unknown])
        #expect(lostAgain("XREAD BLOCK 0 STREAMS s 5", after: 1001) == [.rerun(request("XREAD BLOCK 0 STREAMS s 5"))])
    }

    @Test("a reply that has partly been sent to the client cannot be replaced")
    func halfAReply() { #expect(lost(inFlight: ["EVAL_RO x 0"], replyHasBegun: true).returned == nil) }

    @Test("a blocking command continues for its remaining time, unless it may already have removed something")
    func blocking() {
        func resumed(_ line: String, after elapsed: Int) -> [ReturnedRequest]? {
            var session = session()
            session.pinned(now: 1000)
            session.sends(line)
            session.timePassed(now: 1000 + elapsed)
            return session.ownLinkLost(unsentBytes: 0, replyHasBegun: false, firstRanNot: true)
        }
        for (line, expected) in [
            ("BLPOP a b 5", "BLPOP a b 3.750"), ("BLPOP a 0", "BLPOP a 0"), ("BLPOP a 1.3", "BLPOP a 0.050"), ("BLPOP a 1", "BLPOP a 0.002"),
            ("BLMOVE a b LEFT RIGHT 10", "BLMOVE a b LEFT RIGHT 8.750"), ("BLMPOP 2 1 a LEFT", "BLMPOP 0.750 1 a LEFT"),
            ("BLMOVEM a b LEFT RIGHT 10 COUNT 5 BULK", "BLMOVEM a b LEFT RIGHT 8.750 COUNT 5 BULK"), ("BZMOVE a b MIN 2", "BZMOVE a b MIN 0.750"),
            ("BZMPOP 2 1 a MIN", "BZMPOP 0.750 1 a MIN"), ("XREAD BLOCK 2000 STREAMS s $", "XREAD BLOCK 750 STREAMS s $"),
            ("XREADGROUP GROUP g c BLOCK 0 STREAMS s >", "XREADGROUP GROUP g c BLOCK 0 STREAMS s >"), ("BLPOP a x", "BLPOP a x"),
        ] { #expect(resumed(line, after: 1250) == [.resend(request(expected))], "\(line)") }
        for line in ["EVAL x 1 k 120", "RPUSH k 5", "WAIT 1 100", "GET 7", "BLPOP", "XREAD STREAMS s 5"] {
            #expect(BlockingRequest.resumed(request(line), elapsedMilliseconds: 1250) == request(line), "\(line)")
        }
        #expect(lost(inFlight: ["BLPOP a 0"]).returned == [.unknown])
        #expect(lost(inFlight: ["XREAD BLOCK 0 STREAMS s $"]).returned == [.rerun(request("XREAD BLOCK 0 STREAMS s $"))])
        // The result of WAIT concerns writes that another master may not have.
        #expect(lost(inFlight: ["WAIT 1 0"]).returned == [.unknown])
        #expect(lost(inFlight: ["WAIT 1 0"], unsentBytes: 1).returned == [.notExecuted])
    }

    // MARK: Transactions

    @Test("a transaction that had begun is completed without a server, and EXEC reports that nothing of it ran")
    func aborted() {
        var open = lost(before: [("MULTI", ok), ("SET a 1", queued)], inFlight: ["SET b 1"])
        #expect(open.returned == [.reply(bytes(queued))])
        #expect(
            open.session.answers("SET c 1", "MULTI", "WATCH k") == [
                queued, "-ERR MULTI calls can not be nested\r\n", "-ERR WATCH inside MULTI is not allowed\r\n",
            ])
        #expect(open.session.answers("EXEC")[0].hasPrefix("-EXECABORT "))
        #expect(open.session.next(request("SET d 1")) == .share(end: request("SET d 1").count, count: 1, reads: 0))
        var discarded = lost(before: [("MULTI", ok)])
        #expect(discarded.session.answers("GET x", "DISCARD") == [queued, ok])
        #expect(discarded.session.next(request("EXEC")) == .share(end: request("EXEC").count, count: 1, reads: 0))
    }

    @Test("EXEC has an unknown outcome if it may have run; if it was never sent, it is aborted once MULTI was answered")
    func exec() {
        #expect(
            lost(before: [("MULTI", ok), ("SET a 1", queued)], inFlight: ["SET b 1", "EXEC", "GET a"]).returned
                == [.reply(bytes(queued)), .unknown, .rerun(request("GET a"))])
        var aborted = lost(before: [("MULTI", ok)], inFlight: ["SET b 1", "EXEC"], unsentBytes: 1)
        guard let returned = aborted.returned, returned.count == 2, case .reply(let reply) = returned[1] else {
            Issue.record("EXEC is to be answered")
            return
        }
        #expect(returned[0] == .reply(bytes(queued)))
        #expect(text(reply).hasPrefix("-EXECABORT "))
        #expect(aborted.session.next(request("GET a")) == .share(end: request("GET a").count, count: 1, reads: 1))
    }

    @Test("a complete transaction in flight runs again if its EXEC was never sent, and has an unknown outcome if it may have run")
    func pipelined() {
        let lines = ["MULTI", "SET a 1", "EXEC"]
        #expect(lost(inFlight: lines, unsentBytes: 1).returned == lines.map { .resend(request($0)) })
        #expect(lost(inFlight: lines).returned == [.reply(bytes(ok)), .reply(bytes(queued)), .unknown])
        #expect(lost(inFlight: ["MULTI", "SET a 1"]).returned == [.resend(request("MULTI")), .resend(request("SET a 1"))])
        #expect(
            lost(inFlight: lines + lines, unsentBytes: 1).returned
                == [.reply(bytes(ok)), .reply(bytes(queued)), .unknown] + lines.map { .resend(request($0)) })
    }

    @Test("a lost watch counts as a changed key: EXEC returns null, until UNWATCH, DISCARD or EXEC has ended it")
    func watch() {
        var watching = lost(before: [("WATCH k", ok)])
        #expect(watching.session.next(request("GET k")) == .share(end: request("GET k").count, count: 1, reads: 1))
        watching.session.shared(1)
        #expect(watching.session.next(request("MULTI")) == .wait)
        watching.session.repliesArrived(1)
        #expect(watching.session.answers("WATCH j", "MULTI", "SET k 1", "EXEC") == [ok, ok, queued, "*-1\r\n"])
        guard case .needLink = watching.session.next(request("MULTI")) else {
            Issue.record("the next transaction is to run")
            return
        }
        var unwatched = lost(before: [("WATCH k", ok)])
        #expect(unwatched.session.answers("UNWATCH") == [ok])
        guard case .needLink = unwatched.session.next(request("MULTI")) else {
            Issue.record("nothing is watched any more")
            return
        }
        var open = lost(before: [("WATCH k", ok), ("MULTI", ok)])
        #expect(open.session.answers("SET k 1", "EXEC") == [queued, "*-1\r\n"])
        var third = lost(before: [("WATCH k", ok), ("MULTI", ok)], protocolVersion: 3)
        #expect(third.session.answers("EXEC") == ["_\r\n"])
    }

    @Test("a lost watch or transaction also holds for a client that has its own link again")
    func pinnedAgain() {
        var watching = lost(before: [("WATCH k", ok)])
        watching.session.window.sawLargeReply()
        watching.session.runs("GET k", ":1\r\n")
        #expect(watching.session.answers("MULTI", "SET k 1", "EXEC") == [ok, queued, "*-1\r\n"])

        var open = lost(before: [("MULTI", ok), ("DECR a", queued)])
        open.session.pinned()
        #expect(open.session.answers("INCR b") == [queued])
        #expect(open.session.answers("EXEC")[0].hasPrefix("-EXECABORT "))
    }

    @Test("a WATCH on its way is lost too, so that no transaction behind it runs unwatched") func watchInFlight() {
        let inFlight = ["UNWATCH", "MULTI", "DISCARD", "WATCH k", "MULTI", "SET k 1", "EXEC"]
        var client = lost(before: [("WATCH j", ok)], inFlight: inFlight, unsentBytes: 1)
        #expect(client.returned == Array(repeating: .reply(Array(ok.utf8)), count: 4) + inFlight.suffix(3).map { .resend(request($0)) })
        #expect(client.session.answers("MULTI", "SET k 1", "EXEC") == [ok, queued, "*-1\r\n"])
    }

    @Test("MULTI without a master begins a transaction that will not run, so that no later command runs outside it")
    func refusedTransaction() {
        var session = session()
        guard case .needLink = session.next(request("MULTI")) else {
            Issue.record("MULTI needs a link")
            return
        }
        #expect(session.refused(bytes("-NOMASTER x\r\n")) == bytes(ok))
        #expect(session.answers("SET a 1") == [queued])
        #expect(session.answers("EXEC")[0].hasPrefix("-EXECABORT "))
    }

    @Test("WATCH without a master counts as lost, so that a transaction sent along with it does not run")
    func refusedWatch() {
        var session = session()
        guard case .needLink = session.next(request("WATCH k")) else {
            Issue.record("WATCH needs a link")
            return
        }
        #expect(session.refused(bytes("-NOMASTER x\r\n")) == bytes("-NOMASTER x\r\n"))
        #expect(session.answers("MULTI", "SET a 1", "EXEC") == [ok, queued, "*-1\r\n"])
    }

    // MARK: Large requests

    private func sessionWithLittleMemory() -> ClientSession {
        ClientSession(SessionRules(limits: RESPLimits(), authentication: nil, clientMemoryBytes: 150_000))
    }

    @Test("a request that is still arriving begins again on the next link, but only once")
    func restarted() throws {
        var session = session()
        let beginning = Array(request("SET k " + String(repeating: "x", count: 200_000))[..<100_000])
        for expected in [beginning, []] {
            #expect(session.next(beginning) == .needLink(end: nil))
            session.pinned()
            #expect(session.next(beginning) == .forward(end: beginning.count))
            let recovery = try Forwarding.LostLink(unsentBytes: 0, replyHasBegun: false).recover(&session)
            #expect(recovery.beginning == expected)
        }
    }

    @Test("a request that Redis has refused before its end gets no second reply")
    func answeredEarly() {
        var session = session()
        let whole = request("SET k " + String(repeating: "x", count: 200_000))
        session.pinned()
        #expect(session.next(Array(whole[..<100_000])) == .forward(end: 100_000))
        session.answered("-ERR Protocol error: invalid bulk length\r\n")
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [])
        #expect(session.next(whole, from: 100_000) == .answer([], end: whole.count))
    }

    @Test("the names of a SUBSCRIBE that has passed in pieces are restored")
    func streamedSubscription() {
        var session = session()
        let names = (100..<200).map { String(repeating: "c", count: 1000) + "\($0)" }
        let whole = request("SUBSCRIBE " + names.joined(separator: " "))
        session.pinned()
        #expect(session.next(Array(whole[..<70_000])) == .forward(end: 70_000))
        #expect(session.next(whole, from: 70_000) == .forward(end: whole.count))
        for (index, name) in names.enumerated() {
            session.answered("*3\r\n$9\r\nsubscribe\r\n$1003\r\n\(name)\r\n:\(index + 1)\r\n")
        }
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [])
        #expect(session.beginRestoration()?.requests == whole)
    }

    @Test("a link that is given up without a loss takes no state with it")
    func givenUp() {
        var session = session()
        session.runs("CLIENT NO-EVICT ON")
        session.runs("WATCH k")
        session.unpinned()
        #expect(session.beginRestoration()?.requests == request("CLIENT NO-EVICT ON"))
        #expect(session.answers("MULTI", "EXEC") == [ok, "*-1\r\n"])
    }

    @Test("a request that is still arriving and too large to keep is skipped, and reported as not run")
    func streaming() {
        var session = sessionWithLittleMemory()
        let whole = request("SET k " + String(repeating: "x", count: 200_000))
        let first = Array(whole[..<100_000])
        guard case .needLink(nil) = session.next(first) else {
            Issue.record("a large request needs a link")
            return
        }
        session.pinned()
        guard case .forward(let end) = session.next(first) else {
            Issue.record("a large request is passed on in pieces")
            return
        }
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [])
        var rest = Array(whole[end...]) + request("GET k")
        guard case .fail(.cutShort, let restEnd) = session.next(rest) else {
            Issue.record("the request is to be answered")
            return
        }
        rest = Array(rest[restEnd...])
        #expect(session.next(rest) == .share(end: rest.count, count: 1, reads: 1))
    }

    @Test("requests before a large one that was cut off run again and are answered first; the rest of the large one is not read as a request")
    func cutOffBehindOthers() {
        var session = sessionWithLittleMemory()
        session.sends("EVAL x 0")
        session.sends("ECHO before")
        let whole = request("SET k " + String(repeating: "x", count: 200_000))
        guard case .forward(let end) = session.next(Array(whole[..<100_000])) else {
            Issue.record("a large request is passed on in pieces")
            return
        }
        session.answered(":1\r\n")
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [.rerun(request("ECHO before"))])
        let beginning = session.replacePartial(with: nil)
        #expect(session.next(request("ECHO before")) == .share(end: request("ECHO before").count, count: 1, reads: 0))
        session.shared(1)
        session.replacePartial(with: beginning)
        var rest = Array(whole[end...])
        var answer: [UInt8]?
        // It is skipped piece by piece, and its end waits for the earlier reply.
        for _ in 0..<4 {
            switch session.next(rest) {
            case .skip(let end): rest = Array(rest[end...])
            case .wait: session.repliesArrived(1)
            case .fail(let failure, let end):
                answer = failure.reply
                #expect(session.inFlight == 0 && end == rest.count)
                rest = []
            case let step: Issue.record("\(step)")
            }
            if answer != nil { break }
        }
        #expect(text(answer ?? []).hasPrefix("-NOMASTER "))
        #expect(session.next(request("GET k")) == .share(end: request("GET k").count, count: 1, reads: 1))
    }

    @Test("a request too large to be kept has an unknown outcome if it may have run, and otherwise is reported as not executed")
    func unkept() {
        let rules = SessionRules(limits: RESPLimits(), authentication: nil, clientMemoryBytes: 40)
        for (unsentBytes, expected) in [(0, ReturnedRequest.unknown), (1, .notExecuted)] {
            var session = ClientSession(rules)
            session.sends("EVAL x 0")
            session.sends("EVAL_RO " + String(repeating: "y", count: 100) + " 0")
            #expect(session.ownLinkLost(unsentBytes: unsentBytes, replyHasBegun: false) == [.unknown, expected])
        }
    }

    // MARK: State to restore

    private let subscribed = "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n"

    /// Returns the commands that restore the state on the new link; nil if the client is disconnected.
    private func restoration(_ lines: [(String, String)], protocolVersion: Int = 2) -> String? {
        let lost = lost(before: lines, protocolVersion: protocolVersion)
        guard lost.returned == [] else { return nil }
        return lost.session.needsRestoration ? text(lost.session.beginRestoration()?.requests ?? []) : ""
    }

    @Test("subscriptions are restored on the next link by name")
    func subscriptions() {
        var session = session()
        session.sends("SUBSCRIBE a b c")
        for (index, name) in ["a", "b", "c"].enumerated() { session.answered("*3\r\n$9\r\nsubscribe\r\n$1\r\n\(name)\r\n:\(index + 1)\r\n") }
        session.sends("PSUBSCRIBE p*")
        session.answered("*3\r\n$10\r\npsubscribe\r\n$2\r\np*\r\n:4\r\n")
        session.sends("UNSUBSCRIBE b")
        session.answered("*3\r\n$11\r\nunsubscribe\r\n$1\r\nb\r\n:3\r\n")
        session.sends("SUBSCRIBE d e")
        session.answered("*3\r\n$9\r\nsubscribe\r\n$1\r\nd\r\n:4\r\n")
        // One name of the last request is confirmed, so only the other one is requested again.
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [.rerun(request("SUBSCRIBE e"))])
        expect(session.needsRestoration)
        #expect(text(session.beginRestoration()?.requests ?? []) == text(requests("SUBSCRIBE a c d", "PSUBSCRIBE p*")))
        session.pinned()
        guard let replies = session.beginRestoration() else {
            Issue.record("nothing is restored")
            return
        }
        var messages: [UInt8] = []
        let message = "*3\r\n$7\r\nmessage\r\n$1\r\na\r\n$2\r\nhi\r\n"
        let input = bytes(
            "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n" + message
                + "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:2\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nd\r\n:3\r\n"
                + "*3\r\n$10\r\npsubscribe\r\n$2\r\np*\r\n:4\r\n" + "*1\r\n")
        for (index, byte) in input.enumerated() {
            let outcome = withUnsafeBytes(of: byte) { replies.received($0, messages: &messages) }
            // The last confirmation is complete four bytes before the end.
            if index < input.count - 5 { #expect(outcome == .restoring) }
            if index == input.count - 5 { #expect(outcome == .restored(rest: [])) }
        }
        #expect(text(messages) == message)
        #expect(session.restored() == [])
        expect(!session.needsRestoration)
        // Everything is restored. If the link is lost again, the same is restored again.
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [])
        #expect(text(session.beginRestoration()?.requests ?? []) == text(requests("SUBSCRIBE a c d", "PSUBSCRIBE p*")))
        session.pinned()
        #expect(session.restored() == [])
        session.sends("UNSUBSCRIBE")
        for (name, left) in [("a", 3), ("c", 2), ("d", 1)] { session.answered("*3\r\n$11\r\nunsubscribe\r\n$1\r\n\(name)\r\n:\(left)\r\n") }
        session.sends("PUNSUBSCRIBE p*")
        session.answered("*3\r\n$12\r\npunsubscribe\r\n$2\r\np*\r\n:0\r\n")
        expect(session.isPinOver)
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == [])
        expect(!session.needsRestoration)
    }

    @Test("if the new master refuses a subscription, the client is disconnected instead of waiting in vain")
    func refusedRestoration() {
        let lost = lost(before: [("SUBSCRIBE a", subscribed)])
        #expect(lost.returned == [])
        guard let replies = lost.session.beginRestoration() else {
            Issue.record("nothing is restored")
            return
        }
        var messages: [UInt8] = []
        let outcome = bytes("-NOPERM this user has no permissions\r\n").withUnsafeBytes { replies.received($0, messages: &messages) }
        #expect(outcome == .refused)
        let again = lost.session.beginRestoration()
        #expect(bytes("-BUSY Redis is busy running a script\r\n").withUnsafeBytes { again?.received($0, messages: &messages) } == .postponed)
    }

    @Test("options of a connection are restored, and the client is disconnected if one cannot be")
    func settings() {
        #expect(
            restoration([("CLIENT NO-EVICT on", ok), ("CLIENT NO-TOUCH on", ok)]) == text(requests("CLIENT NO-EVICT ON", "CLIENT NO-TOUCH ON")))
        #expect(restoration([("CLIENT NO-EVICT on", ok), ("CLIENT NO-EVICT off", ok)]) == "")
        #expect(restoration([("CLIENT TRACKING on BCAST", ok)], protocolVersion: 3) == text(request("CLIENT TRACKING on BCAST")))
        #expect(restoration([("CLIENT TRACKING on", ok)], protocolVersion: 2) == text(request("CLIENT TRACKING on")))
        #expect(restoration([("MULTI", ok), ("SELECT 1", queued), ("DISCARD", ok)]) == "")
        #expect(restoration([("MULTI", ok), ("SELECT 1", queued), ("EXEC", "*1\r\n+OK\r\n")]) == nil)
        #expect(restoration([("MONITOR", ok)]) == text(request("MONITOR")))
        // A new master does not need any state that these may have left.
        for line in ["NOSUCH.COMMAND x", "READONLY", "READWRITE", "ASKING"] { #expect(restoration([(line, ok)]) == "", "\(line)") }
        for line in ["SCRIPT DEBUG SYNC", "REPLCONF x"] { #expect(restoration([(line, ok)]) == nil, "\(line)") }
        var silent = session()
        silent.sends("CLIENT REPLY off")
        #expect(silent.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == nil)
    }

    @Test("a client with tracking is told to clear its cache, because it has missed changes")
    func tracking() throws {
        var lost = lost(before: [("CLIENT TRACKING on", ok)], protocolVersion: 3)
        lost.session.pinned()
        let restoration = lost.session.beginRestoration()
        try #require(restoration != nil)
        #expect(text(lost.session.restored()) == ">2\r\n$10\r\ninvalidate\r\n_\r\n")
        expect(!lost.session.isPinOver)
    }

    @Test("a client with more subscriptions than may be remembered is disconnected")
    func tooManySubscriptions() {
        var session = ClientSession(SessionRules(limits: RESPLimits(), authentication: nil, clientMemoryBytes: 40))
        for (index, name) in ["a", "b"].enumerated() {
            session.sends("SUBSCRIBE \(name)")
            session.answered("*3\r\n$9\r\nsubscribe\r\n$1\r\n\(name)\r\n:\(index + 1)\r\n")
        }
        #expect(session.ownLinkLost(unsentBytes: 0, replyHasBegun: false) == nil)
    }

    @Test("a client above its rate is refused also after a refused WATCH, and its EXEC says why nothing ran")
    func rateAfterRefusedWatch() {
        var session = session()
        let refusal = LocalReply.tooManyCommands
        func next(_ words: String) -> SessionStep? { RateAllowance(0).refusal(request(words).span, from: 0, .oneServer, &session) }
        #expect(next("WATCH k") == .answer(refusal, end: request("WATCH k").count))
        #expect(next("INCR k") == .answer(refusal, end: request("INCR k").count))
        #expect(next("MULTI") == .answer(Array("+OK\r\n".utf8), end: request("MULTI").count))
        #expect(next("EXEC") == nil)
        guard case .answer(let reply, _) = session.next(request("EXEC")) else {
            Issue.record("EXEC was sent")
            return
        }
        #expect(reply.starts(with: Array("-EXECABORT the transaction was refused".utf8)))
    }
}
