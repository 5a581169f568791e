import Testing

@testable import Durability

@Suite("The journal of a link") struct LinkJournalTests {
    private let creation = ["ZadD", "PexpireaT", "ZremrangebyscorE", "SeT"]
    private let listed = ":1\r\n:1\r\n:0\r\n"

    /// Returns a link whose marker is made, and has the number 4 after one write.
    private func used(holdsReads: Bool = false) -> JournalDriver {
        let link = JournalDriver(holdsReads: holdsReads)
        #expect(link.send("SET a 1") == creation)
        #expect(link.receive(listed + "+OK\r\n") == "" && link.send() == [])
        link.confirm()
        #expect(link.send() == ["ClienT", "PexpireaT", "ClienT", "SET", "PexpireaT"])
        #expect(link.receive("+OK\r\n+OK\r\n:1\r\n") == "" && link.confirm() == "+OK\r\n")
        return link
    }

    private func time(_ number: Int) -> Int { Marker.time(of: number, wallMilliseconds: 1_800_000_000_000) }

    @Test("a read before a write passes, and one behind it waits for a round that began after the reply") func order() {
        let link = used()
        link.send("GET a", "INCR n", "GET n")
        let early = link.beginRound()
        #expect(link.receive("$1\r\n1\r\n:1\r\n:7\r\n$1\r\n7\r\n:1\r\n") == "$1\r\n1\r\n")
        #expect(link.confirm(early) == "" && link.confirm() == ":7\r\n$1\r\n7\r\n")
    }

    @Test("no read may pass the journal by while the owner is still reading released replies") func idleness() {
        let link = used()
        link.send("INCR n")
        link.receive("+OK\r\n:7\r\n:1\r\n")
        link.journal.confirmed(link.beginRound())
        _ = link.journal.takeReleased()
        let wasIdle = link.journal.isIdle
        link.journal.forgetReleased()
        let isIdle = link.journal.isIdle
        #expect(!wasIdle && isIdle)
    }

    @Test("a batch goes on through SELECT, and a script begins one only after it has ended one", arguments: [":1", "-NOPERM no"])
    func databases(trial: String) {
        let link = used()
        #expect(link.send("INCR n", "SELECT 1", "INCR n").suffix(4) == ["INCR", "SELECT", "INCR", "EvaL"])
        #expect(link.send("INCR n") == [])
        #expect(link.receive("+OK\r\n:7\r\n+OK\r\n:1\r\n\(trial)\r\n") == "")
        #expect(link.confirm() == ":7\r\n+OK\r\n:1\r\n")
        #expect(link.send() == (trial == ":1" ? ["ClienT", "EvaL", "ClienT", "INCR", "EvaL"] : creation))
    }

    @Test("replies may come byte by byte, with messages between them") func pieces() {
        let link = used()
        link.send("INCR n")
        let push = ">2\r\n$10\r\ninvalidate\r\n_\r\n"
        let early = Array("+OK\r\n\(push):7\r\n:1\r\n".utf8).map { link.receive(String(UnicodeScalar($0))) }.joined()
        #expect(early == push && link.confirm() == ":7\r\n")
    }

    @Test(
        "the marker at the next master tells what ran",
        arguments: [(4, "", 2), (5, "", 1), (6, ":7\r\n", 1), (7, ":7\r\n", 0), (8, ":7\r\n:8\r\n", 0), (2, "", 0)])
    func settlement(reached: Int, replies: String, resent: Int) {
        let link = used()
        link.send("INCR n")
        link.send("INCR n")
        link.receive("+OK\r\n:7\r\n:1\r\n:1\r\n:8\r\n:1\r\n")
        #expect(link.settle(time: time(reached)) == (replies, resent * JournalDriver.bytes(["INCR n"]).count))
    }

    @Test("a marker that has failed proves nothing, and is made again", arguments: [":0", "-NOPERM no", "-ASK 1 a:1"]) func failedMarker(
        reply: String
    ) {
        let link = used()
        link.send("INCR n")
        link.receive("+OK\r\n:7\r\n\(reply)\r\n")
        #expect(link.journal.decisiveMarker == nil && link.confirm() == ":7\r\n")
        #expect(link.send("INCR n") == creation)
    }

    @Test("a write behind a transaction that was sent without a marker has its own hold") func holdAfterUnmarked() {
        let link = JournalDriver()
        link.send("MULTI", "INCR n", "EXEC")
        link.receive(listed + "+OK\r\n")
        link.conditions.now = 15_000
        #expect(link.send("DECR n") == ["MULTI", "INCR", "EXEC"])
        link.conditions.now = 30_000
        #expect(link.send() == ["PinG"])
    }

    @Test("the hold for a marker begins when a replica is back") func holdAfterReturn() {
        let link = JournalDriver()
        link.conditions.mayWrite = false
        #expect(link.send("INCR n") == [])
        link.conditions.now = 15_000
        link.conditions.mayWrite = true
        #expect(link.send() == creation)
    }

    @Test("a new marker waits for its round even if no request does") func markerAlone() {
        let link = JournalDriver()
        link.send("INCR n")
        link.receive(listed + "+OK\r\n")
        link.conditions.now = 15_000
        #expect(link.send() == ["PinG"])
        #expect(link.journal.isWaiting == true)
        link.confirm()
        #expect(link.journal.isWaiting == false)
    }

    @Test("a server that evicts each marker at once gets one a second") func evictedMarkers() {
        let link = JournalDriver()
        for _ in 0..<3 {
            #expect(link.send("LPOP l") == creation)
            link.receive(listed + "+OK\r\n")
            link.confirm()
            link.send()
            link.receive("+OK\r\n_\r\n:0\r\n")
            link.confirm()
        }
        #expect(link.send("LPOP l") == ["LPOP"])
        #expect(link.receive("_\r\n") == "" && link.confirm() == "_\r\n")
        link.conditions.now = 1000
        #expect(link.send("LPOP l") == creation)
    }

    @Test(
        "a marker is made in the database that the server has selected",
        arguments: [
            (["SELECT 2"], "+OK", 2), (["SELECT 2", "SELECT 99"], "+OK -ERR", 2), (["SELECT 2", "RESET"], "+OK +RESET", 0),
            (["MULTI", "SELECT 2", "EXEC"], "+OK +QUEUED *1 +OK", 2), (["MULTI", "SELECT 2", "EXEC"], "+OK +QUEUED *-1", 0),
        ])
    func selectedDatabase(commands: [String], replies: String, database: Int) {
        let link = JournalDriver()
        _ = link.sendWords(commands)
        for line in replies.split(separator: " ") { link.receive(line + "\r\n") }
        link.send("INCR n")
        link.receive(listed + "+OK\r\n")
        link.confirm()
        link.send()
        #expect(link.journal.decisiveMarker?.database == database)
    }

    @Test("a marker in use is listed again") func renewal() {
        let link = used()
        link.conditions.now = MarkerIndex.renewalMilliseconds + 1
        #expect(link.send("INCR n").suffix(3) == creation.prefix(3))
        #expect(link.send("INCR n") == ["PexpireaT", "INCR", "PexpireaT"])
    }

    @Test("a marker whose slot has a new master is still asked for there, and made again") func movedMarker() {
        let link = used()
        link.send("INCR n")
        link.receive("+OK\r\n:7\r\n-MOVED 1 a:1\r\n")
        #expect(link.journal.decisiveMarker != nil && link.confirm() == ":7\r\n")
        #expect(link.send("INCR n") == creation)
    }

    @Test(
        "a server that has just ceased to be a master gets no unmarked write at once",
        arguments: ["-READONLY You can't write against a read only replica.", "-MOVED 1 a:1"])
    func demotedServer(error: String) {
        let link = JournalDriver(holdsReads: false)
        #expect(link.send("MULTI", "INCR n", "EXEC") == creation)
        #expect(link.receive(listed + error + "\r\n") == "" && link.send() == [])
        #expect(link.settle(time: nil) == ("", JournalDriver.bytes(["MULTI", "INCR n", "EXEC"]).count))
        link.conditions.now += 1000
        #expect(link.send() == creation)
        #expect(link.receive(listed + error + "\r\n") == "" && link.send() == ["MULTI", "INCR", "EXEC"])
    }

    @Test("a server that refuses to turn replies off shifts none") func refusedSilence() {
        let link = used()
        link.send("INCR n")
        link.receive("-BUSY a\r\n-BUSY b\r\n-BUSY c\r\n-BUSY mine\r\n-BUSY d\r\n")
        #expect(link.confirm() == "-BUSY mine\r\n")
    }

    @Test("no marker goes into a transaction, nor between a command and the one that it is about") func insertions() {
        let link = used()
        #expect(link.send("MULTI", "INCR n") == ["ClienT", "PexpireaT", "ClienT", "Eval_rO", "MULTI", "INCR"])
        #expect(link.send("EXEC") == ["EXEC", "PexpireaT"])
        #expect(link.send("MULTI", "GET a", "EXEC", "ASKING", "INCR n") == ["MULTI", "GET", "EXEC", "ASKING", "INCR"])
    }

    @Test("without a replica, writes wait and are refused in their places, whole or in pieces") func refusal() {
        let link = used()
        link.conditions.mayWrite = false
        #expect(link.send("GET a", "INCR n", "GET b", "MULTI", "INCR n", "EXEC") == ["GET"])
        link.conditions.now = 15_000
        let large = JournalDriver.bytes(["SET big " + String(repeating: "x", count: 5000)])
        #expect(link.send() == ["PinG", "GET", "MULTI", "INCR", "DiscarD"])
        #expect(link.sendBytes(Array(large[..<3000])) == [])
        link.conditions.now = 30_000
        #expect(link.sendBytes([]) == [] && link.sendBytes(Array(large[3000...])) == JournalDriver.bytes(["PinG"]))
        let replies = (link.receive("_\r\n+PONG\r\n_\r\n+OK\r\n+QUEUED\r\n+OK\r\n+PONG\r\n") + link.confirm()).split(separator: "\r\n")
        #expect(replies.map { $0.prefix { $0 != " " } } == ["_", "-NOREPLICAS", "_", "+OK", "+QUEUED", "-EXECABORT", "-NOREPLICAS"])
    }

    @Test("when a replica is back, the waiting writes of clients that have left do not run") func departedClients() {
        let link = used()
        link.conditions.mayWrite = false
        #expect(link.send("INCR a", "DECR b", "MULTI", "INCR c", "EXEC", "INCR d") == [])
        let departed = JournalDriver.bytes(["INCR d"]).count + 1...JournalDriver.bytes(["DECR b", "MULTI", "INCR c", "EXEC", "INCR d"]).count
        link.conditions.mayWrite = true
        link.conditions.dropsWrite = { bytesLeft, _ in departed.contains(bytesLeft) }
        #expect(link.send().filter { $0 != "ClienT" && $0 != "PexpireaT" } == ["INCR", "PinG", "MULTI", "INCR", "DiscarD", "INCR"])
    }

    @Test("a subscriber's messages wait only once it has written") func subscriber() {
        let link = used()
        link.send("SUBSCRIBE a b")
        #expect(link.receive(">1\r\n+a\r\n>1\r\n+b\r\n") == ">1\r\n+a\r\n>1\r\n+b\r\n")
        #expect(link.send("INCR n") == ["INCR"] && link.receive(":7\r\n") == "" && link.confirm() == ":7\r\n")
    }

    @Test("a node's redirection of a script waits for no replica, and any other reply to one does") func redirectedScript() {
        let link = used()
        link.send("EVAL s 1 k")
        #expect(link.receive("+OK\r\n-ASK 1 a:1\r\n:1\r\n") == "-ASK 1 a:1\r\n")
        link.send("EVAL s 1 k")
        #expect(link.receive("+OK\r\n-TRYAGAIN later\r\n:1\r\n") == "" && link.confirm() == "-TRYAGAIN later\r\n")
    }

    @Test("a call without a script needs no replica") func probe() {
        let link = used()
        link.conditions.mayWrite = false
        let probe = Array("*4\r\n$4\r\nEVAL\r\n$0\r\n\r\n$1\r\n1\r\n$1\r\nk\r\n".utf8)
        #expect(link.sendBytes(probe) == probe && link.receive("_\r\n") == "_\r\n")
        #expect(link.sendBytes(Array("*4\r\n$4\r\nEVAL\r\n$500\r\nreturn".utf8)) == [])
    }

    @Test("with hold_reads, a read waits and a PING does not") func heldReads() {
        let link = used(holdsReads: true)
        #expect(link.send("PING", "GET a") == ["PING", "GET"])
        #expect(link.receive("+PONG\r\n_\r\n") == "+PONG\r\n" && link.confirm() == "_\r\n")
    }
}
