import Forwarding
import RESP
import Routing
import Servers

/// Turns the topics of a round into commands, and their replies into a ``ServerReport``. It knows no socket and no clock.
struct ObserverQuestions: ServerQuestions {
    struct Round {
        var topics: ServerReport.Topics = []
        /// Sent before the questions.
        var commands: ScriptedQuestions.Script = []
        /// The same, by the number of the only connection on which they may be sent.
        var boundCommands: [Int: ScriptedQuestions.Script] = [:]
        var now = 0
    }

    enum Command: String {
        case role = "ROLE"
        case ping = "PING"
        case info = "INFO"
        case hello = "HELLO"
        case reset = "RESET"
        case slowLog = "SLOWLOG"
        case nodeTimeout = "CONFIG"
        case clusterNodes = "CLUSTER"
    }

    enum Question {
        case own(Command)
        case scripted(ScriptedQuestions.Question)
    }

    typealias Finding = ServerReport

    /// What is known of the server on the present connection.
    private struct Session {
        var refused = RefusedCommands()
        var identity: ServerInformation.Identity?
        var isIdentityWithheld = false
        /// Whether INFO takes several sections, as it does from Redis 7 on.
        var takesSections = false
        var nodeTimeout: ReplyValue?
        var pingDueAt = Int.min
        var wasMaster: Bool?
    }

    /// A node takes about 150 bytes of CLUSTER NODES.
    static let replyBytesMax = 8 << 20
    private static let slowEntriesMax = 128

    private let nextRound: () -> Round
    private var session = Session()
    private var report = ServerReport()
    private var replies: [Command: ReplyValue] = [:]
    private var unansweredCount = 0

    init(_ nextRound: @escaping () -> Round) { self.nextRound = nextRound }

    var hasRefusals: Bool { !session.refused.isEmpty }

    mutating func begin(isConnectionNew: Bool) -> [(Question, command: [String])] {
        if isConnectionNew { session = Session() }
        let round = nextRound()
        report = ServerReport(topics: round.topics, askedAt: round.now, connectionNumber: report.connectionNumber + (isConnectionNew ? 1 : 0))
        replies = [:]
        let commands = round.commands + round.boundCommands[report.connectionNumber, default: []]
        var lines = commands.map { (Question.scripted($0.0), command: $0.command) } + missingQuestions()
        if lines.isEmpty { lines = [line(signOfLife)] }
        unansweredCount = lines.count
        return lines
    }

    mutating func received(_ reply: ReplyValue, to question: Question) -> Step {
        switch question {
        case .scripted(let answered): answered(reply)
        case .own(let command): record(reply, to: command)
        }
        unansweredCount -= 1
        guard unansweredCount == 0 else { return .wait }
        let lines = missingQuestions()
        unansweredCount = lines.count
        return lines.isEmpty ? .found(finishReport()) : .ask(lines)
    }

    /// Returns the reply in this round, or the refusal for which the command is not sent.
    private func reply(to command: Command) -> ReplyValue? {
        replies[command] ?? session.refused.refusal(of: command.rawValue, now: report.askedAt)
    }

    private func isWithheld(_ command: Command) -> Bool { reply(to: command)?.isWithheld == true }
    private var needsPassword: Bool { [Command.role, .ping].contains { reply(to: $0)?.errorCode == .noPassword } }

    /// The command for a round in which all questions are refused. RESET needs no password.
    private var signOfLife: Command { (needsPassword ? [Command.reset] : [.ping, .hello]).first { !isWithheld($0) } ?? .ping }

    /// Returns the questions that the round needs, given the replies so far.
    private mutating func missingQuestions() -> [(Question, command: [String])] {
        // Where ROLE is forbidden or renamed, INFO tells the role, and else HELLO.
        let lacksRole = isWithheld(.role) && !needsPassword
        if lacksRole, !report.topics.isDisjoint(with: [.role, .replication]) { report.topics.formUnion([.role, .replication]) }
        let needsIdentity = session.identity == nil && (!session.isIdentityWithheld || report.topics.contains(.clusterNodes))
        let needsInformation = !report.topics.isDisjoint(with: [.replication, .process])
        if needsIdentity || needsInformation && !session.takesSections { report.topics.formUnion(.information) }
        let topics = report.topics
        // A server that is loading reports its role all the same, and a change of role may have made it load.
        let hasOtherRole = replies[.role].map { ServerRole($0).isMaster != session.wasMaster } ?? false
        let needs: [(Command, Bool)] = [
            (.role, topics.contains(.role)),
            (.ping, topics.contains(.condition) || report.askedAt >= session.pingDueAt || hasOtherRole),
            (.info, needsIdentity || needsInformation),
            (.hello, topics.contains(.role) && lacksRole && isWithheld(.info)),
            (.slowLog, topics.contains(.slowLog)),
            (.nodeTimeout, topics.contains(.clusterNodes) && session.nodeTimeout == nil),
            (.clusterNodes, topics.contains(.clusterNodes)),
        ]
        return needs.filter { $1 && reply(to: $0) == nil }.map { line($0.0) }
    }

    /// None stands for all.
    private var sections: [String] {
        guard !report.topics.contains(.information) else { return [] }
        return (report.topics.contains(.process) ? ["server"] : []) + ["replication"] + (report.topics.contains(.replication) ? ["persistence"] : [])
    }

    private func line(_ command: Command) -> (Question, command: [String]) {
        let name = command.rawValue
        let words: [String] =
            switch command {
            case .role, .ping, .reset: [name]
            case .info: [OwnCommand.spelled(name)] + sections
            case .hello: [name, "2"]
            case .slowLog: [OwnCommand.spelled(name), "GET", "\(Self.slowEntriesMax)"]
            case .nodeTimeout: [name, "GET", "cluster-node-timeout"]
            case .clusterNodes: [name, "NODES"]
            }
        return (.own(command), words)
    }

    private mutating func record(_ reply: ReplyValue, to command: Command) {
        // Some compatible servers report version 7 and take only one section.
        if command == .info, !report.topics.contains(.information), reply.errorCode == .generic {
            session.takesSections = false
            return
        }
        replies[command] = reply
        session.refused.answered(command.rawValue, with: reply, now: report.askedAt)
        guard reply.errorText == nil || reply.isWithheld else {
            session.pingDueAt = .min
            return
        }
        if command == .ping { session.pingDueAt = report.askedAt + Pace.slow }
        if command == .nodeTimeout { session.nodeTimeout = reply }
    }

    private mutating func finishReport() -> ServerReport {
        if let information = reply(to: .info) { report.information.add(information) }
        if session.identity == nil, report.topics.contains(.information), report.information.refusal == nil {
            session.identity = report.information.identity
            session.takesSections = report.information.majorVersion >= 7
        }
        if isWithheld(.info) { session.isIdentityWithheld = true }
        report.roleReply = reply(to: .role)
        if let role = replies[.role] { session.wasMaster = ServerRole(role).isMaster }
        if report.topics.contains(.role) { report.role = role }
        report.condition = condition
        report.slowLog = reply(to: .slowLog)
        report.clusterNodes = reply(to: .clusterNodes)
        report.cluster = report.clusterNodes?.text.flatMap { ClusterReport($0) }
        report.identity = session.identity
        report.nodeTimeoutMilliseconds = session.nodeTimeout?.elements?.last?.text.flatMap { Int($0) }
        return report
    }

    private var role: ServerRole {
        if let text = replies[.ping]?.errorText, ServerRole.refused(text).isUnusable { return .refused(text) }
        let told = reply(to: .role).map { ServerRole($0) } ?? report.role
        guard isWithheld(.role), !needsPassword else { return told }
        if let information = replies[.info], !information.isWithheld { return ServerRole(information) }
        return replies[.hello].flatMap { ServerRole(greeting: $0) } ?? told
    }

    private var condition: ServerHealth.Condition {
        let codes = replies.values.compactMap(\.errorCode)
        if codes.contains(.loading) { return .loading }
        if codes.contains(.busy) { return .busy }
        return codes.contains(.cannotSave) ? .refusingWrites : .working
    }
}
