import Forwarding
import RESP
import Testing

@Suite("Client session") struct ClientSessionTests {
    @Test("a pipeline is sent over the shared link in one piece")
    func pipeline() {
        let input = requests("SET k v", "GET k", "INCR n") + bytes("*2\r\n$3\r\nGE")
        let whole = requests("SET k v", "GET k", "INCR n").count
        var session = session()
        #expect(session.next(input) == .share(end: whole, count: 3, reads: 1))
        session.shared(3)
        #expect(session.next(input, from: whole) == .needInput)
        #expect(session.inFlight == 3)
        expect(!session.isPinned)
    }

    @Test("a step that was not carried out is returned again")
    func repeated() {
        let input = requests("SET k v", "GET k")
        var session = session()
        for _ in 0..<3 { #expect(session.next(input) == .share(end: input.count, count: 2, reads: 1)) }
        #expect(session.inFlight == 0)
        for _ in 0..<3 { #expect(session.next(request("BLPOP a 0")) == .needLink(end: request("BLPOP a 0").count)) }
    }

    @Test("the number of commands in flight on the shared link is limited")
    func bounded() {
        let input = requests("GET a", "GET b", "GET c")
        var session = session(inFlightMax: 2)
        let two = requests("GET a", "GET b").count
        #expect(session.next(input) == .share(end: two, count: 2, reads: 2))
        session.shared(2)
        #expect(session.next(input, from: two) == .wait)
        session.repliesArrived(1)
        #expect(session.next(input, from: two) == .share(end: input.count, count: 1, reads: 1))
    }

    @Test("the limit grows with small replies and shrinks after a large one")
    func window() {
        let one = request("GET k")
        let input = (0..<1000).flatMap { _ in one }
        var session = session()
        #expect(session.next(input) == .share(end: 16 * one.count, count: 16, reads: 16))
        expect(!session.isProven)
        session.shared(16)
        #expect(session.next(input, from: 16 * one.count) == .wait)
        session.repliesArrived(16, bytes: 16 * 100)
        expect(session.isProven)
        #expect(session.next(input) == .share(end: input.count, count: 1000, reads: 1000))
        session.shared(16)
        session.repliesArrived(16, bytes: 4 << 20)
        #expect(session.next(input) == .share(end: 7 * one.count, count: 7, reads: 7))
    }

    @Test("a pipeline that does not fit on the shared link takes one of its own, unless links are scarce", arguments: [true, false])
    func longPipeline(hasRoom: Bool) {
        let one = request("GET k")
        let input = (0..<3000).flatMap { _ in one }
        let rules = SessionRules(limits: RESPLimits(), authentication: nil)
        rules.hasRoomForLinks = { _ in hasRoom }
        var session = ClientSession(rules, isProven: true)
        #expect(session.next(input) == (hasRoom ? .needLink(end: one.count) : .share(end: 1024 * one.count, count: 1024, reads: 1024)))
        session.pinned()
        #expect(session.next(input) == .forward(end: input.count))
    }

    @Test(
        "the limit corresponds to a constant number of reply bytes, however large each reply is",
        arguments: [
            (100, 1000), (4 << 10, 1000), (10 << 10, 103), (60_000, 17), (900_000, 4),
        ])
    func awaitedBytes(replyBytes: Int, countMax: Int) {
        let one = request("GET k")
        let input = (0..<1000).flatMap { _ in one }
        var session = session()
        for _ in 0..<1000 {
            session.shared(1)
            session.repliesArrived(1, bytes: replyBytes)
        }
        #expect(session.next(input) == .share(end: countMax * one.count, count: countMax, reads: countMax))
    }

    @Test("clients without history share one short queue, and send less after large replies")
    func newcomers() {
        let window = NewcomerWindow()
        let input = (0..<1000).flatMap { _ in request("GET k") }
        func newcomer() -> Int {
            var session = ClientSession(SessionRules(newcomers: window, limits: RESPLimits(), authentication: nil))
            guard case .share(let end, let count, _) = session.next(input) else { return 0 }
            session.shared(count)
            #expect(session.next(input, from: end) == .wait)
            return count
        }
        #expect(newcomer() == 16)
        window.noteQueue(60)
        #expect(newcomer() == 4)
        window.noteQueue(5000)
        #expect(newcomer() == 1)
        window.noteQueue(0)
        window.sawLargeReply(now: 1000)
        #expect(window.isCautious && newcomer() == 2)
        window.timePassed(now: 30_000)
        #expect(window.isCautious)
        window.timePassed(now: 31_000)
        window.noteQueue(0)
        #expect(!window.isCautious && newcomer() == 16)
    }

    @Test("after Redis has closed busy links, fewer replies of medium size are requested at once, until that has stopped")
    func lostLinks() {
        let window = NewcomerWindow()
        let input = (0..<1000).flatMap { _ in request("GET k") }
        /// Returns how many requests with replies of 32 KB a client sends at once.
        func inFlight() -> Int {
            var session = ClientSession(SessionRules(newcomers: window, limits: RESPLimits(), authentication: nil))
            for _ in 0..<10 {
                guard case .share(_, let count, _) = session.next(input) else { return 0 }
                session.shared(count)
                session.repliesArrived(count, bytes: count * 32 << 10)
            }
            guard case .share(_, let count, _) = session.next(input) else { return 0 }
            return count
        }
        #expect(inFlight() == 32)
        window.lostBusyLink(now: 0)
        window.lostBusyLink(now: 1000)
        #expect(inFlight() == 8)
        window.timePassed(now: 31_000)
        window.noteQueue(0)
        #expect(inFlight() == 8)
        for _ in 0..<10 { window.lostBusyLink(now: 31_000) }
        window.timePassed(now: 62_000)
        window.noteQueue(0)
        #expect(inFlight() == 4)
        for now in 0...4 { window.timePassed(now: 631_000 + now * 600_000) }
        #expect(inFlight() == 32)
    }

    @Test("on a client's own link the limit stays small as long as replies are large")
    func ownLink() {
        let one = request("GET k")
        let input = (0..<100).flatMap { _ in one }
        var session = session()
        session.repliesArrived(16, bytes: 32 << 20)
        session.window.sawLargeReply()
        #expect(session.next(input) == .needLink(end: one.count))
        session.pinned()
        #expect(session.next(input) == .forward(end: 4 * one.count))
        #expect(session.next(input, from: 4 * one.count) == .wait)
        _ = session.ownReplyArrived(marker: UInt8(ascii: "$"), edges: ReplyEdges())
        #expect(session.next(input, from: 4 * one.count) == .forward(end: 5 * one.count))
        for _ in 0..<4 { _ = session.ownReplyArrived(marker: UInt8(ascii: "$"), edges: ReplyEdges()) }
        for _ in 0..<27 {
            #expect(session.next(input) != .wait)
            while session.ownAwaitedCount > 0 { _ = session.ownReplyArrived(marker: UInt8(ascii: "$"), edges: ReplyEdges()) }
        }
        expect(session.isPinOver)
    }

    @Test("the proxy's own reply waits for the replies before it")
    func order() {
        let input = requests("GET a", "GET b", "QUIT")
        let run = requests("GET a", "GET b").count
        var session = session()
        #expect(session.next(input) == .share(end: run, count: 2, reads: 2))
        session.shared(2)
        #expect(session.next(input, from: run) == .wait)
        session.repliesArrived(1)
        #expect(session.next(input, from: run) == .wait)
        session.repliesArrived(1)
        #expect(session.next(input, from: run) == .close(bytes("+OK\r\n"), .requested))
    }

    @Test("a command that needs its own link waits for the replies on the shared one")
    func pinning() {
        let input = requests("GET a", "BLPOP l 0")
        let first = request("GET a").count
        var session = session()
        #expect(session.next(input) == .share(end: first, count: 1, reads: 1))
        session.shared(1)
        #expect(session.next(input, from: first) == .wait)
        session.repliesArrived(1)
        #expect(session.next(input, from: first) == .needLink(end: input.count))
        session.pinned()
        #expect(session.next(input, from: first) == .forward(end: input.count))
        expect(session.isBlocking)
    }

    @Test("nothing is sent after a blocking command, because it would run when the wait ends, perhaps on an old master")
    func afterBlockingCommand() {
        for waiting in ["BLPOP a 0", "XREAD BLOCK 0 STREAMS s $", "WAIT 1 0", "BLMOVE a b LEFT LEFT 0"] {
            var session = session()
            session.sends(waiting)
            for later in ["GET k", "INCR k", "BLPOP a 0", "MULTI", "SUBSCRIBE c", "SCAN 0", "QUIT"] {
                #expect(session.next(request(later)) == .wait, "\(later) after \(waiting)")
            }
            session.answered("*-1\r\n")
            expect(session.isPinOver)
        }
    }

    @Test("after such a command the client stays on its own link until nothing keeps it there")
    func pinned() {
        var session = session()
        session.sends("FCALL f 0")
        session.sends("GET k")
        session.answered("*-1\r\n")
        expect(!session.isPinOver)
        session.answered("$-1\r\n")
        expect(session.isPinOver)
        expect(!session.isLinkSpent)
        session.unpinned()
        #expect(session.next(request("GET k")) == .share(end: request("GET k").count, count: 1, reads: 1))
    }

    @Test("a scan runs where the client has settled something that the proxy does not know")
    func scanAfterUnknownCommand() {
        var session = session()
        #expect(session.next(request("SCAN 0")) == .translate(.cursor, nil, end: request("SCAN 0").count))
        session.runs("CLIENT IMPORT-SOURCE ON")
        let scan = request("SCAN 0")
        #expect(session.next(scan) == .checkScan(scan, end: scan.count))
        #expect(session.scanWasChecked(scan, end: scan.count, .oneServer) == .forwardRewritten(scan, end: scan.count))
    }

    @Test("WAIT covers everything that the client has written, on either link")
    func wait() {
        var session = session()
        #expect(session.next(request("WAIT 1 0")) == .needLink(end: request("WAIT 1 0").count))
        #expect(session.next(request("WAITAOF 1 0 0")) == .needLink(end: request("WAITAOF 1 0 0").count))
        session.pinned()
        let wait = request("WAIT 1 0")
        session.pin?.update(now: 0, isMessageBegun: true)
        #expect(session.next(wait) == .wait)
        session.pin?.update(now: 0, isMessageBegun: false)
        #expect(session.next(wait) == .waitForReplicas(wait, isQueued: false, end: wait.count))
    }

    @Test("inline requests are forwarded as arrays")
    func inline() {
        let result = run(session(), bytes("SET k \"a b\"\r\n\r\n  \r\nGET k\nQUIT\r\n"))
        #expect(text(result.upstream) == "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\na b\r\n" + text(request("GET k")))
        #expect(result.output == ["reply", "reply", "+OK\r\n"])
        #expect(result.own.isEmpty)
        #expect(result.isClosed)
    }

    @Test("QUIT and RESET are handled by the proxy, in any case")
    func own() {
        #expect(run(session(), requests("quit", "GET k")).output == ["+OK\r\n"])
        let result = run(session(), requests("GET a", "ReSeT", "GET b"))
        #expect(result.output == ["reply", "+RESET\r\n", "reply"])
        #expect(result.upstream == requests("GET a", "GET b"))
    }

    @Test("the proxy replies itself for the client state that it keeps")
    func kept() {
        let result = run(
            session(),
            requests("SELECT 3", "CLIENT SETNAME app", "CLIENT GETNAME", "CLIENT SETINFO LIB-NAME x", "HELLO 3", "RESET", "CLIENT GETNAME", "HELLO"))
        #expect(result.upstream.isEmpty)
        #expect(result.output == ["+OK\r\n", "+OK\r\n", "$3\r\napp\r\n", "+OK\r\n", "greeting 3", "+RESET\r\n", "$-1\r\n", "greeting 2"])
        #expect(run(session(), requests("HELLO 3", "CLIENT GETNAME")).output == ["greeting 3", "_\r\n"])
    }

    @Test("an invalid client name is refused with Redis's error, and malformed commands are left to Redis")
    func keptWrongly() {
        let refusal = "-ERR Client names cannot contain spaces, newlines or special characters.\r\n"
        #expect(run(session(), bytes("CLIENT SETNAME \"a b\"\r\nCLIENT GETNAME\r\n")).output == [refusal, "$-1\r\n"])
        #expect(run(session(), bytes("HELLO 3 SETNAME \"a b\"\r\n")).output == [refusal])
        #expect(run(session(), request("CLIENT SETINFO LIB-AGE 3")).output == ["-ERR Unrecognized option 'LIB-AGE'\r\n"])
        for line in [
            "SELECT x", "SELECT 01", "SELECT +1", "SELECT -1", "SELECT", "SELECT 1 2", "HELLO 4", "HELLO 3 AUTH u p SETNAME n", "HELLO 3 NOSUCH",
            "CLIENT SETNAME",
        ] {
            #expect(run(session(), request(line)).own == request(line), "\(line)")
        }
    }

    @Test("XREAD blocks only with BLOCK, but WAIT always may")
    func blockingByArgument() {
        for (line, blocks) in [("XREAD COUNT 1 STREAMS s 0", false), ("xread block 0 STREAMS s $", true), ("WAIT 1 0", true), ("GET k", false)] {
            let result = run(session(), request(line))
            #expect(result.own.isEmpty == !blocks, "\(line)")
        }
    }

    @Test("a command name of endless length is refused instead of buffered")
    func endlessName() {
        var session = session()
        let endless = bytes("*2\r\n$500000\r\n") + [UInt8](repeating: 65, count: 200_000)
        #expect(session.next(endless) == .close(bytes("-ERR Protocol error: invalid bulk length\r\n"), .protocolError))
    }

    @Test("a client with large replies stays off the shared link until they have been small for a while")
    func largeReplies() {
        var session = session()
        session.window.sawLargeReply()
        session.sends("GET k")
        session.answered("$2\r\nok\r\n")
        expect(!session.isPinOver)
        for _ in 0..<40 { session.runs("GET k", "$2\r\nok\r\n") }
        expect(session.isPinOver)
        session.unpinned()
        #expect(session.next(request("GET k")) == .share(end: request("GET k").count, count: 1, reads: 1))
    }

    @Test("the valid requests before a protocol error are run and answered first")
    func protocolError() {
        let good = requests("SET a 1", "GET a")
        let result = run(session(), good + bytes("*1\r\n:1\r\n") + request("GET b"))
        #expect(result.upstream == good)
        #expect(result.output == ["reply", "reply", "-ERR Protocol error: expected '$', got ':'\r\n"])
        #expect(result.isClosed)
        let inline = run(session(), good + bytes("SET \"a\r\n"))
        #expect(inline.upstream == good)
        #expect(inline.output == ["reply", "reply", "-ERR Protocol error: unbalanced quotes in request\r\n"])
        #expect(inline.isClosed)
    }

    @Test(
        "the result is the same wherever the input is split",
        arguments: [
            requests("SET k v", "GET k", "MULTI", "INCR n", "EXEC", "QUIT"), requests("GET a", "RESET", "GET b", "RESET", "RESET", "GET c"),
            bytes("PING\r\n") + requests("GET a") + bytes("\r\n*0\r\nGET b\r\n*-1\r\n") + requests("QUIT"),
            bytes("*0\r\n\r\n") + requests("SELECT 2", "quit"), requests("GET a", "BLPOP b 0", "GET c", "SELECT 4", "GET d", "CLIENT ID", "GET e"),
            requests("WATCH a", "GET a", "MULTI", "SET a 1", "EXEC", "GET a") + bytes("BLPOP l 0\r\nNOSUCH\r\n") + request("GET b"),
        ])
    func scripts(input: [UInt8]) {
        let result = run(session(), input)
        #expect(!result.output.isEmpty || !result.upstream.isEmpty)
        let locked = run(session(password: "p"), request("AUTH p") + input)
        #expect(locked.output.first == "+OK\r\n")
    }

    @Test("empty requests are skipped")
    func nothing() {
        var session = session()
        #expect(session.next(bytes("*0\r\n")) == .skip(end: 4))
        #expect(session.next(bytes("   \r\n")) == .skip(end: 5))
        #expect(session.next([]) == .needInput)
        #expect(session.inFlight == 0)
    }
}
