import Testing

@testable import Observability

@Suite("An operator's questions")
struct OperatorReportTests {
    private func slow(_ words: [String], by client: String, at: Int = 10_300, milliseconds: Int = 150) throws -> Incident {
        Incident(
            .slow, try #require(ShownCommand(words: words)), client: ClientName(address: client), atMilliseconds: at,
            microseconds: milliseconds * 1000)
    }

    private func named(_ incidents: [Incident]) -> [String] { incidents.map { "\($0.command.name) \($0.client.address)" } }

    @Test("the server's log names the cause, and the link names its client")
    func causeByLog() throws {
        let late = try [slow(["GET", "a"], by: "reader"), slow(["SMEMBERS", "small"], by: "other"), slow(["SMEMBERS", "large"], by: "culprit")]
        #expect(try named(SlowCommands.causes(late: late, logged: [slow(["SMEMBERS", "large"], by: "link", at: 10_000)])) == ["SMEMBERS culprit"])
        let logged = try [slow(["KEYS", "*"], by: "link", at: 10_000)]
        #expect(named(SlowCommands.causes(late: late, logged: logged)) == ["KEYS link"])
        let foreign = try [slow(["EVAL", "", "1", "theirs"], by: "link", at: 10_000)]
        #expect(try named(SlowCommands.causes(late: [slow(["EVAL", "", "1", "mine"], by: "innocent")], logged: foreign)) == ["EVAL link"])
        let twice = try [slow(["KEYS", "*"], by: "culprit")]
        #expect(named(SlowCommands.causes(late: twice, logged: logged + logged)) == ["KEYS culprit", "KEYS link"])
    }

    @Test("a transaction or a script is named only for what it can have run")
    func causeWithin() throws {
        var keys = try slow(["KEYS", "*"], by: "peer", at: 10_000)
        keys.peer = "host:1"
        let (exec, script) = try (slow(["EXEC"], by: "client"), slow(["EVAL", "", "0"], by: "client"))
        #expect(named(SlowCommands.causes(late: [exec], logged: [keys], links: ["host:1"])) == ["KEYS client"])
        #expect(named(SlowCommands.causes(late: [exec, script], logged: [keys], links: ["host:2"])) == ["KEYS peer"])
        let whole = try slow(["EVAL", "", "0"], by: "peer", at: 10_000)
        #expect(named(SlowCommands.causes(late: [script], logged: [whole, keys])) == ["EVAL client", "KEYS client"])
    }

    @Test("a late transaction of quick commands is named, unless it may have waited for replicas")
    func longTransaction() throws {
        let late = try [slow(["GET", "a"], by: "reader"), slow(["EXEC"], by: "culprit")]
        #expect(named(SlowCommands.causes(late: late, logged: [])) == ["EXEC culprit"])
        #expect(SlowCommands.causes(late: late, logged: [], awaitsReplicas: true).isEmpty)
    }

    @Test("scripts that only wait are not slow, and do not displace one that is")
    func waiting() throws {
        var traffic = TrafficFindings()
        traffic.note(try slow(["EVAL", "", "1", "costly"], by: "culprit"))
        for second in 20..<400 { traffic.note(try slow(["EVAL", "", "1", "cheap"], by: "writer", at: second * 1000, milliseconds: 500)) }
        let logged = try [slow(["EVAL", "", "1", "costly"], by: "link", at: 10_000)]
        #expect(named(SlowCommands.causes(late: traffic.late, logged: logged)) == ["EVAL culprit"])
        #expect(named(SlowCommands.causes(late: traffic.late.suffix(1), logged: [], isLogPartial: true)) == ["EVAL writer"])
    }

    @Test("without the server's log, the costliest of those that were late together is named")
    func causeByCost() throws {
        let waiting = try [slow(["GET", "a"], by: "reader"), slow(["SET", "a", "v"], by: "writer")]
        #expect(try named(SlowCommands.causes(late: waiting + [slow(["EVAL", "", "0"], by: "culprit")], logged: nil)) == ["EVAL culprit"])
        #expect(SlowCommands.causes(late: waiting, logged: []).isEmpty)
    }

    @Test(
        "of a command only its name and its key are shown",
        arguments: [
            (["auth", "user", "secret"], nil), (["set", "user:17", "secret"], "user:17"), (["eval", "secret", "1", "k"], "k"),
            (["eval", "return 1", "0", "secret"], nil), (["get", "session:0123456789abcdef01234567:cart"], "session:0123…:cart"),
        ] as [([String], String?)])
    func shown(words: [String], key: String?) { #expect(ShownCommand(words: words)?.key.map(ShownKey.masked) == key) }

    @Test("the leaders by commands, by bytes and by errors outlast any number of other clients")
    func ranking() {
        var ranking = ClientRanking()
        ranking.add(ClientUse(commands: 1000), of: ClientName(name: "busy"))
        ranking.add(ClientUse(commands: 1, bytes: 1 << 30), of: ClientName(name: "large"))
        ranking.add(ClientUse(commands: 1, errors: 1), of: ClientName(name: "wrong"))
        for number in 0..<5000 { ranking.add(ClientUse(commands: 2, bytes: 9), of: ClientName(name: "\(number)")) }
        let names = ClientRanking.leading(ranking.clients.map { ($0, $1) }).map(\.0.name)
        #expect(ranking.clients.count <= 512 && names.first == "busy" && names.suffix(2) == ["large", "wrong"])
    }

    @Test("clients count as one user whether they name the default user or none")
    func defaultUser() {
        var ranking = ClientRanking()
        ranking.add(ClientUse(commands: 5), ofUser: "")
        ranking.add(ClientUse(commands: 1), ofUser: "default")
        #expect(ranking.users.mapValues(\.commands) == ["default": 6])
    }

    @Test("a late command is named if its master died before the log was read")
    func lostLog() throws {
        var archive = SlowLogArchive()
        archive.surveyed(readAt: 5000, lostAt: nil)
        archive.surveyed(readAt: 60_000, lostAt: 20_000)
        archive.surveyed(readAt: 70_000, lostAt: 20_000)
        let late = try [1000, 10_000, 30_000].map { try slow(["KEYS", "*"], by: "at \($0)", at: $0) }
        #expect(named(SlowCommands.causes(late: late, logged: [], gaps: archive.gaps)) == ["KEYS at 10000"])
    }

    @Test("the log of another server, such as a mirror, neither names nor excuses a late command")
    func otherServer() throws {
        let late = try slow(["KEYS", "*"], by: "client", at: 10_000)
        var copy = try slow(["KEYS", "*"], by: "mirror", at: 10_000)
        copy.server = "mirror:6379"
        #expect(named(SlowCommands.causes(late: [late], logged: [copy], gaps: [0...20_000])) == ["KEYS mirror", "KEYS client"])
    }

    @Test("the archive keeps the latest and the slowest entries, each once")
    func archive() throws {
        let log = try (0..<1000).map { number in
            (
                SlowLogArchive.EntryID(server: "a", number: number, second: number),
                try slow(["KEYS"], by: "c", at: number, milliseconds: 2000 - number)
            )
        }
        var archive = SlowLogArchive()
        archive.add(log)
        archive.add(log)
        archive.add([])
        #expect(archive.incidents.map(\.atMilliseconds).reversed() == Array(0..<10) + Array(744..<1000))
    }
}
