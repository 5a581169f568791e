import RESP
import Sentinel
import Testing

@testable import Watch

/// What a server's replies mean, without a server.
@Suite("Questions to a server")
struct ServerQuestionsTests {
    private static let master = ReplyValue.array([.bulkString(Array("master".utf8)), .integer(7), .array([])])
    private static let pong = ReplyValue.simpleString("PONG")

    /// Answers all questions of one round with the reply of `server` to each command, and returns what was found.
    private func round<Questions: ServerQuestions>(
        _ questions: inout Questions, isConnectionNew: Bool = true, server: (String) -> ReplyValue
    ) throws -> (finding: Questions.Finding, commands: [String]) {
        var asked = questions.begin(isConnectionNew: isConnectionNew)
        var commands: [String] = []
        while !asked.isEmpty, commands.count < 10 {
            let (question, command) = asked.removeFirst()
            commands.append(command.joined(separator: " "))
            switch questions.received(server(command.joined(separator: " ")), to: question) {
            case .wait: break
            case .ask(let more): asked += more
            case .found(let finding): return (finding, commands)
            case .fail(let reason): throw Failed(reason: reason)
            }
        }
        throw Failed(reason: "nothing found after \(commands)")
    }

    private struct Failed: Error, Equatable { let reason: String }

    @Test("a master is asked for a sign of use once per connection")
    func signOfUse() throws {
        var questions = RoleQuestions()
        let first = try round(&questions) { $0 == "PING" ? Self.pong : Self.master }
        #expect(first.finding.isMaster)
        #expect(first.commands == ["ROLE", "PING"])
        #expect(try round(&questions, isConnectionNew: false) { _ in Self.master }.commands == ["ROLE"])
        #expect(try round(&questions) { $0 == "PING" ? Self.pong : Self.master }.commands == ["ROLE", "PING"])
    }

    @Test("a server that loads its data is no master, whatever it says")
    func loading() throws {
        let loading = ReplyValue.error("LOADING Redis is loading the dataset in memory")
        var questions = RoleQuestions()
        #expect(try round(&questions) { $0 == "PING" ? loading : Self.master }.finding == .refused("LOADING Redis is loading the dataset in memory"))
        #expect(try round(&questions, isConnectionNew: false) { $0 == "PING" ? Self.pong : Self.master }.finding.isMaster)
    }

    @Test("where ROLE is forbidden, INFO tells the role, and else HELLO", arguments: [true, false])
    func withheld(isInformationAllowed: Bool) throws {
        let forbidden = ReplyValue.error("NOPERM this user has no permissions")
        var questions = RoleQuestions()
        let found = try round(&questions) { command in
            switch command {
            case "PING": Self.pong
            case "INFO replication" where isInformationAllowed: .bulkString(Array("role:master\r\nconnected_slaves:0\r\n".utf8))
            case "HELLO 2": .array([.bulkString(Array("role".utf8)), .bulkString(Array("master".utf8))])
            default: forbidden
            }
        }
        #expect(found.finding.isMaster)
        #expect(found.commands == ["ROLE", "PING", "INFO replication", "HELLO 2"])
    }

    @Test("a node of a cluster is asked once for its timeout, and refuses in its own words")
    func clusterNode() throws {
        var questions = ClusterNodeQuestions()
        let refusal = "ERR This instance has cluster support disabled"
        let first = try round(&questions) { command in
            command.hasPrefix("CONFIG")
                ? .array([.bulkString(Array("cluster-node-timeout".utf8)), .bulkString(Array("1500".utf8))]) : .error(refusal)
        }
        guard case .stranger(refusal) = first.finding else { return #expect(Bool(false), "\(first.finding)") }
        #expect(questions.nodeTimeoutMilliseconds == 1500)
        #expect(try round(&questions) { _ in .error(refusal) }.commands == ["INFO server", "CLUSTER NODES"])
    }

    @Test("a server that does not report its replication is of no use")
    func replicationWithheld() {
        var questions = ReplicationQuestions(asksForZone: true)
        #expect(throws: Failed(reason: "NOPERM no")) { try round(&questions) { _ in .error("NOPERM no") } }
    }
}
