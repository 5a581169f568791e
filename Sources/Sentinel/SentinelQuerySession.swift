import RESP
import Servers

/// The protocol of the command connection to a sentinel. Pure.
///
///     opened ──AUTH, MYID, queries──▶ asking ◀──▶ (at most one round in flight; another request to ask is remembered)
package struct SentinelQuerySession: ~Copyable {
    /// Each id is nil if the sentinel does not tell it.
    package struct Identity: Sendable, Equatable {
        /// The id by which its peers know it. It is kept in its file, so it outlasts a restart, and copies of that file share it.
        package var runID: String?
        package var processID: String?
    }

    package enum Answer: Sendable, Equatable {
        /// Who the sentinel is. It comes once, before the first report.
        case identified(Identity)
        case reported(masterName: String, SentinelReport)
        /// The sentinel refused us: wrong password or missing permission.
        case refused(String)
        /// The result of ``SentinelQuerySession/failOver(_:)``: nil if a failover has begun, otherwise the sentinel's error.
        case failoverAnswered(refusal: String?)
        /// The result of ``SentinelQuerySession/askForTilt()``. Nil if the sentinel refuses INFO.
        case tiltAnswered(isInTilt: Bool?)
        /// All masters that it monitors. Reported if it does not know one that it was asked about.
        case monitors([String])
        /// The reply to one of the commands of ``SentinelQuerySession/send(_:)``.
        case replied(ReplyValue)
    }

    private enum Awaited: Equatable {
        case ignored
        case authentication
        case runID, processID
        /// One of the first three replies about a master, and the last one.
        case reportPart
        case reportEnd(masterName: String)
        case failover
        case tilt
        case masters
        case reply
    }

    /// The beginning of Sentinel's error for a master that it does not monitor.
    private static let unknownMaster = "ERR No such master"

    private let masterNames: [String]
    private var replies = ReplyStream(bytesMax: 4 << 20)
    private var awaited: [Awaited] = []
    private var collected: [ReplyValue] = []
    /// The masters to ask about when the queries in flight are answered.
    private var dueNames: Set<String> = []
    /// Nil once it has been reported.
    private var identity: Identity? = Identity()
    private var hasAskedForMasters = false

    package init(masterNames: [String]) { self.masterNames = masterNames }

    /// Whether queries are in flight.
    package var isAsking: Bool { !awaited.isEmpty }

    /// Returns the first bytes to send on a new connection: credentials, the query for the sentinel's id, and the first queries.
    package mutating func opened(user: [UInt8]?, password: [UInt8]?) -> [UInt8] {
        var output = SentinelCredentials.encode(user: user, password: password)
        if password != nil { awaited.append(.authentication) }
        CommandWriter.append("CLIENT", "SETNAME", "mastergate", to: &output)
        CommandWriter.append("SENTINEL", "MYID", to: &output)
        CommandWriter.append("INFO", "server", to: &output)
        awaited += [.ignored, .runID, .processID]
        appendQuestions(about: masterNames, to: &output)
        return output
    }

    /// Returns the bytes that repeat the queries about `names`, or about all masters. While queries are in flight it returns nothing, and new ones follow at once
    /// after the answers, which may be outdated.
    package mutating func ask(about names: Set<String>? = nil) -> [UInt8] {
        dueNames.formUnion(names ?? Set(masterNames))
        guard awaited.isEmpty else { return [] }
        var output: [UInt8] = []
        appendQuestions(about: masterNames.filter(exchange(&dueNames, with: []).contains), to: &output)
        return output
    }

    /// Returns the bytes that request an immediate failover without a vote.
    /// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ ("SENTINEL FAILOVER").
    package mutating func failOver(_ masterName: String) -> [UInt8] {
        awaited.append(.failover)
        return CommandWriter.encode("SENTINEL", "FAILOVER", masterName)
    }

    /// Returns the bytes that ask whether the sentinel is in TILT mode.
    package mutating func askForTilt() -> [UInt8] {
        awaited.append(.tilt)
        return CommandWriter.encode("INFO", "sentinel")
    }

    /// Returns the bytes of `commands`, whose replies are passed on as they are.
    package mutating func send(_ commands: [[String]]) -> [UInt8] {
        awaited += commands.map { _ in .reply }
        return commands.flatMap { CommandWriter.encode($0.map { Array($0.utf8) }) }
    }

    private mutating func appendQuestions(about names: [String], to output: inout [UInt8]) {
        for name in names {
            // Ask for the epoch and the address in one write; see SentinelReport.
            CommandWriter.append("SENTINEL", "MASTER", name, to: &output)
            CommandWriter.append("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name, to: &output)
            CommandWriter.append("SENTINEL", "REPLICAS", name, to: &output)
            CommandWriter.append("SENTINEL", "SENTINELS", name, to: &output)
            awaited += [.reportPart, .reportPart, .reportPart, .reportEnd(masterName: name)]
        }
    }

    /// Parses received bytes. Returns the answers and the bytes to send next.
    ///
    /// - Throws: ``ReplyError`` if the bytes are not RESP. The connection must then be closed.
    package mutating func received(_ bytes: UnsafeRawBufferPointer) throws(ReplyError) -> (answers: [Answer], output: [UInt8]) {
        replies.append(bytes)
        var answers: [Answer] = []
        var isUnknown = false
        while let reply = try replies.next() {
            if let failure = reply.failure, failure.isGreeting { return ([.refused(failure.description)], []) }
            guard !awaited.isEmpty else { continue }
            switch awaited.removeFirst() {
            case .ignored: break
            case .authentication: if let text = reply.errorText { answers.append(.refused(text)) }
            case .runID: identity?.runID = reply.text
            case .processID: identity?.processID = ServerInformation(reply).identity.processID
            case .failover:
                let refusal: String? = if case .error(let text) = reply { text } else { nil }
                answers.append(.failoverAnswered(refusal: refusal))
            case .tilt: answers.append(.tiltAnswered(isInTilt: ServerInformation(reply).isInTilt))
            case .reply: answers.append(.replied(reply))
            case .masters: answers.append(.monitors((reply.elements ?? []).compactMap { $0.fields?["name"] }))
            case .reportPart: collected.append(reply)
            case .reportEnd(let masterName):
                let parts = exchange(&collected, with: [])
                if case .error(let text) = parts[0], !text.hasPrefix(Self.unknownMaster) {
                    // A sentinel that refuses to answer has no vote, unlike one that does not know the master.
                    answers.append(.refused(text))
                } else {
                    if let identity = identity.take() { answers.append(.identified(identity)) }
                    let report = SentinelReport(master: parts[0], address: parts[1], replicas: parts[2], sentinels: reply)
                    answers.append(.reported(masterName: masterName, report))
                    isUnknown = isUnknown || !report.isMonitoring
                }
            }
        }
        var output: [UInt8] = []
        if isUnknown, !hasAskedForMasters {
            hasAskedForMasters = true
            CommandWriter.append("SENTINEL", "MASTERS", to: &output)
            awaited.append(.masters)
        }
        return (answers, awaited.isEmpty && !dueNames.isEmpty ? ask(about: []) : output)
    }

}

/// Authentication with a sentinel or server.
enum SentinelCredentials {
    /// Returns the AUTH command; empty without a password.
    static func encode(user: [UInt8]?, password: [UInt8]?) -> [UInt8] {
        guard let password else { return [] }
        var output: [UInt8] = []
        CommandWriter.appendAuthentication(user: user, password: password, to: &output)
        return output
    }
}
