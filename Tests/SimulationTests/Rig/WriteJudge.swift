import RESP

/// Compares what each client was told with what the servers did:
///
/// - an acknowledged write ran exactly once, one with an unknown outcome at most once, and one reported as not run never ran;
/// - a command that writes nothing has an unknown outcome only after its second try, or when `failover.hold` is over. On each
///   loop, one for each change of the master gets no second try, because it may have crashed the former one;
/// - a transaction ran completely or not at all, and not at all if its watch was lost;
/// - a client's writes ran in the order sent, and its replies arrived in that order, one for each command;
/// - a write that was held when its client left is never sent;
/// - no write is sent to a new master before every loop has cut its links to the old one.
///
/// With `writes.confirm`, a run does not count if the next master lacks it: the write then runs again, or is reported as not run.
final class WriteJudge {
    private struct Link { weak var wire: SocketWire? }

    /// How long the proxy may take to notice that a client has left.
    private static let noticingMilliseconds = 500

    /// How often each outcome occurred, so that a test can check that all did.
    private(set) var counts: [String: Int] = [:]
    let exceptions = ExceptionCounts()
    var holdMilliseconds = 15_000
    /// With `writes.confirm`, returns the master that the proxy has adopted.
    var confirmingMaster: (() -> ModelRedis?)?
    var oldestUnansweredAt: () -> Int? = { nil }
    /// How many commands may still go without a second try.
    var suspectsLeft = 0
    /// Called before a write goes to a server.
    var writeIsSent: (SocketWire) -> Void = { _ in }
    private let timeline: Timeline
    private var violations: [String] = []
    /// For each value, the places of its runs in the order of all runs.
    private var runs: [String: [Int]] = [:]
    private var runCount = 0
    private var watchedValues: Set<String> = []
    /// How often the proxy has sent each word.
    private var sendCounts: [Substring: Int] = [:]
    /// For each unanswered value of a client that has left, when it did.
    private var abandonedAt: [String: Int] = [:]
    private var stallEnd = 0
    private var writingLinks: [Link] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func runCount(of value: String) -> Int { runs[value]?.count ?? 0 }

    func expectWatch(for values: [String]) { watchedValues.formUnion(values) }

    func clientLeft(unanswered values: [String]) {
        for value in values { abandonedAt[value] = timeline.now }
    }

    /// A loop that stands still cannot notice that a client has left.
    func proxyStalls(until end: Int) { stallEnd = max(stallEnd, end) }

    func proxySent(on wire: SocketWire, _ bytes: [UInt8]) {
        guard bytes.contains(where: { $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "_") }), wire.remote.port == ModelRedis.usualPort else { return }
        let words = String(decoding: bytes, as: UTF8.self).split(separator: "\r\n")
        for word in words { sendCounts[word, default: 0] += 1 }
        if words.contains("PXAT") { wire.markerMadeAt = timeline.now }
        guard words.contains("RPUSH") else { return }
        // A link's first write is on its way once its marker is. It runs like that of a direct client which sends and leaves.
        let sentAt = wire.markerMadeAt.take() ?? timeline.now
        writeIsSent(wire)
        // A transaction that ends in DISCARD does not run.
        let running = words.indices.filter { index in
            abandonedAt[String(words[index])] != nil && words[index...].first { ["EXEC", "MULTI", "DISCARD"].contains($0) } != "DISCARD"
        }
        for word in running.map({ words[$0] })
        where sentAt - max(stallEnd, abandonedAt[String(word), default: timeline.now]) > Self.noticingMilliseconds {
            violations.append("at \(timeline.now) \(word) is sent for a client that has left")
        }
        writingLinks.removeAll { $0.wire === wire || $0.wire?.isOpen != true }
        if let other = writingLinks.compactMap(\.wire).first(where: { $0.remote != wire.remote }) {
            violations.append("at \(timeline.now) a write goes to \(wire.remote) while a link to \(other.remote) stands")
        }
        writingLinks.append(Link(wire: wire))
    }

    /// Forgets the runs of writes that are reported as not run, if the proxy's master lacks them.
    func clientIsTold(_ reply: ReplyValue, of values: [String]) {
        guard let master = confirmingMaster?(), reply == .null || reply.errorText.map({ !$0.hasPrefix("UNKNOWN") }) == true else { return }
        for value in values where master.count(of: value) == 0 {
            forgetRuns(of: value)
        }
    }

    private func forgetRuns(of value: String) {
        if runs.removeValue(forKey: value) != nil {
            exceptions.grant(.runAtFormerMaster)
        }
    }

    func serverRan(_ value: String, at server: ModelRedis, on connection: ModelConnection) {
        // A former master that wakes runs what it had been sent, and loses that with its role.
        guard confirmingMaster?() ?? server === server else { return exceptions.grant(.runAtFormerMaster) }
        runCount += 1
        if confirmingMaster != nil, server.count(of: value) == 1 {
            forgetRuns(of: value)
        }
        runs[value, default: []].append(runCount)
        if runCount(of: value) > 1 { violations.append("\(value) ran twice") }
        if watchedValues.contains(value), connection.watched.isEmpty { violations.append("\(value) ran behind a watch that was lost") }
    }

    /// Returns all that has gone wrong. Call it once, when the clients have had time for their last replies.
    func verdict(on clients: [ModelClient]) -> [String] {
        for client in clients {
            if client.unansweredCount < 0 { violations.append("client\(client.number) got a reply to nothing") }
            if client.isOpen, client.unansweredCount > 0 { violations.append("client\(client.number) lacks \(client.unansweredCount) replies") }
            let answered = Array(zip(client.commands, client.replies))
            for (command, reply) in answered {
                if let fault = fault(of: reply, to: command) {
                    violations.append("\(command.kind) \(command.values) was answered \(reply), \(fault)")
                }
            }
            // A write with an unknown outcome may run at any later time on a server that the proxy has left.
            let order = answered.filter { errorCode($0.1) == nil }.flatMap(\.0.values).compactMap { runs[$0]?.first }
            if order != order.sorted() { violations.append("the writes of client\(client.number) ran in another order") }
        }
        return violations
    }

    private func errorCode(_ reply: ReplyValue) -> String? {
        if case .error(let text) = reply { String(text.prefix { $0 != " " }) } else { nil }
    }

    private func fault(of reply: ReplyValue, to command: ModelClient.Command) -> String? {
        let ran = Set(command.values.map(runCount(of:)))
        let code = errorCode(reply)
        counts[code ?? (reply == .null ? "null EXEC" : "success"), default: 0] += 1
        switch (command.kind, code) {
        case (.write, "NOREPLICAS") where confirmingMaster != nil, (.exec, "NOREPLICAS") where confirmingMaster != nil,
            (.exec, nil) where reply == .null, (.exec, "EXECABORT"), (.write, "NOMASTER"), (.write, "BUSY"), (.discard, nil):
            return ran == [0] ? nil : "so nothing of it may have run"
        case (.write, nil), (.exec, nil): return ran == [1] ? nil : "so all of it must have run once"
        case (.write, "UNKNOWN"), (.exec, "UNKNOWN"): return ran.count == 1 ? nil : "and ran in part"
        case (.read, "UNKNOWN"), (.watch, "UNKNOWN"), (.unwatch, "UNKNOWN"):
            let wasRetried = command.kind == .read && sendCounts[command.key[...], default: 0] > 1
            if exceptions.grant(.readLostTwice, if: wasRetried) || exceptions.grant(.oldRead, if: command.waitedMilliseconds >= holdMilliseconds) {
                return nil
            }
            suspectsLeft -= 1
            return exceptions.grant(.suspectedRead, if: suspectsLeft >= 0) ? nil : "without a second try"
        case (_, nil), (_, "BUSY"), (.read, "NOMASTER"), (.watch, "NOMASTER"), (.unwatch, "NOMASTER"): return nil
        default: return "which is no answer to it"
        }
    }
}
