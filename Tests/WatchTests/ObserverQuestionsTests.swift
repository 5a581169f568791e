import RESP
import Servers
import Testing

@testable import Watch

@Suite("An observer's questions") struct ObserverQuestionsTests {
    /// One connection to a master that gives `errors` for some commands.
    private final class Dialogue {
        var errors: [String: String] = [:]
        var version = "7.0.0"
        private(set) var sent: [String] = []
        private var next = ObserverQuestions.Round()
        private lazy var questions = ObserverQuestions { [unowned self] in next }

        @discardableResult func round(_ topics: ServerReport.Topics, at now: Int) -> ServerReport? {
            next = ObserverQuestions.Round(topics: topics, now: now)
            var asked = questions.begin(isConnectionNew: sent.isEmpty)
            for _ in 0..<10 where !asked.isEmpty {
                let (question, words) = asked.removeFirst()
                let command = words.joined(separator: " ").uppercased()
                sent.append(command)
                let name = words[0].uppercased()
                switch questions.received((errors[command] ?? errors[name]).map { .error($0) } ?? reply(to: name), to: question) {
                case .wait: break
                case .ask(let more): asked += more
                case .found(let report): return report
                }
            }
            return nil
        }

        private func reply(to name: String) -> ReplyValue {
            let text = { (text: String) in ReplyValue.bulkString(Array(text.utf8)) }
            return switch name {
            case "ROLE": .array([text("master"), .integer(7), .array([])])
            case "INFO": text("redis_version:\(version)\r\nrun_id:one\r\nrole:master\r\n")
            case "HELLO": .array([text("role"), text("master")])
            case "CONFIG": .array([text("cluster-node-timeout"), text("1500")])
            default: .simpleString("OK")
            }
        }
    }

    private let server = Dialogue()

    @Test("a healthy server is asked once who it is, and gets a PING once a second") func ping() {
        for now in [0, 500, 1000] { #expect(server.round(.role, at: now)?.role.isMaster == true) }
        #expect(server.sent == ["ROLE", "PING", "INFO", "ROLE", "ROLE", "PING"])
    }

    @Test(
        "an error to PING is named until it ends",
        arguments: [("LOADING", ServerHealth.Condition.loading), ("MISCONF", .refusingWrites), ("BUSY", .busy)])
    func condition(code: String, condition: ServerHealth.Condition) {
        server.errors = ["PING": "\(code) for now"]
        #expect(server.round(.role, at: 0)?.role.isMaster == (condition != .loading))
        #expect(server.round(.replication, at: 1)?.condition == condition)
        server.errors = [:]
        #expect(server.round(.role, at: 2)?.condition == .working)
    }

    @Test("refused commands become rare, and others tell the role", arguments: [["ROLE"], ["ROLE", "INFO"], ["ROLE", "INFO", "PING"]])
    func withheld(names: [String]) {
        for name in names { server.errors[name] = "NOPERM no" }
        for now in stride(from: 0, to: 60_000, by: 250) { #expect(server.round(.role, at: now)?.role.isMaster == true) }
        #expect(server.sent.count(where: names.contains) == 4 * names.count)
        server.errors = [:]
        #expect(server.round(.role, at: 90_000)?.role == .master(offset: 7, replicas: [:]))
    }

    @Test("a server that wants a password is probed by a command that needs none") func locked() {
        server.errors = ["ROLE": "NOAUTH", "PING": "NOAUTH", "INFO": "NOAUTH"]
        for now in [0, 250] { #expect(server.round(.role, at: now)?.role == .undisclosed) }
        #expect(server.sent == ["ROLE", "PING", "INFO", "RESET"])
    }

    @Test("one INFO tells all sections", arguments: [("7.0.0", "INFO REPLICATION PERSISTENCE"), ("6.2.0", "INFO")])
    func sections(version: String, command: String) {
        server.version = version
        for now in [0, 100] { #expect(server.round(.replication, at: now)?.identity?.processID == "one") }
        #expect(server.sent == ["PING", "INFO", command])
    }

    @Test("a server that takes one section only is asked for all") func oneSection() {
        server.errors = ["INFO REPLICATION PERSISTENCE": "ERR syntax error"]
        for now in [0, 100, 200] { #expect(server.round(.replication, at: now)?.information.isUsableMaster == true) }
        #expect(server.sent.count { server.errors[$0] != nil } == 1)
    }

    @Test("a node of a cluster is asked once for its process and its timeout") func clusterNode() {
        for now in [0, 20] { #expect(server.round(.clusterNodes, at: now)?.nodeTimeoutMilliseconds == 1500) }
        #expect(server.sent == ["PING", "INFO", "CONFIG GET CLUSTER-NODE-TIMEOUT", "CLUSTER NODES", "CLUSTER NODES"])
    }
}
