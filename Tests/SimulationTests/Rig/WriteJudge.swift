import Bytes
import RESP

/// Compares what each client was told with what the servers did:
///
/// - an acknowledged write ran exactly once, one with an unknown outcome at most once, and one reported as not run never ran;
/// - a command that writes nothing has an unknown outcome only after its second try, or when `failover.hold` is over. On each
///   loop, one for each change of the master gets no second try, because it may have crashed the former one;
/// - no read sees a write that its client has sent after it;
/// - a transaction ran completely or not at all, and not at all if its watch was lost or its watched key has changed;
/// - a client's writes ran in the order sent, and its replies arrived in that order, one for each command;
/// - a client stays connected, and its writes run with the state that it has asked for;
/// - no write is sent to a new master before every loop has cut its links to the old one.
///
/// With `writes.confirm`, a run does not count if the next master lacks it: the write then runs again, or is reported as not run.
final class WriteJudge {
    private struct Link { weak var wire: SocketWire? }

    private struct Expectation {
        let write: ModelClient.Write
        unowned let client: ModelClient
    }

    private static let notRetried = "without a second try"

    /// How often each outcome occurred, so that a test can check that all did.
    private(set) var counts: [String: Int] = [:]
    let exceptions = ExceptionCounts()
    var holdMilliseconds = 15_000
    /// With `writes.confirm`, returns the master that the proxy has adopted.
    var confirmingMaster: (() -> ModelRedis?)?
    /// The number of masters that the proxy has had, now and when each value first ran.
    var term: () -> Int = { 0 }
    private var firstRunTerms: [String: Int] = [:]
    /// The times at which a reply came while no command had been served for a whole hold.
    var timesAfterHold: Set<Int> = []
    /// Whether the proxy's master has a process, but has served nothing for 2 s.
    var isMasterSilent: () -> Bool = { false }
    var isHoldOver: () -> Bool = { false }
    /// Returns the id of the process that is alive at an address.
    var runID: (IPAddress) -> String? = { _ in nil }
    var oldestUnansweredAt: () -> Int? = { nil }
    /// How many commands may still go without a second try.
    var suspectsLeft = 0
    /// Called before a write goes to a server.
    var writeIsSent: (SocketWire) -> Void = { _ in }
    /// Called when the proxy sends the last of what a server needs to write this value.
    var writeIsCommitted: (String) -> Void = { _ in }
    var replyIsSent: (SocketWire) -> Void = { _ in }
    var replyArrived: (ReplyValue, ModelClient.Command) -> Void = { _, _ in }
    /// Reports a reply at the time at which it overtakes earlier ones. `replyArrived` reports it again, in the order of the commands.
    var replyOvertook: (ReplyValue, ModelClient.Command) -> Void = { _, _ in }
    var clientLeft: (ModelClient, ModelClient.Closing) -> Void = { _, _ in }
    private let timeline: Timeline
    private var violations: [String] = []
    /// For each value, the places of its runs in the order of all runs.
    private var runs: [String: [Int]] = [:]
    /// The same for the last run at a server that was not the proxy's master then.
    private var strayRuns: [String: Int] = [:]
    private var runCount = 0
    private var firstRanAt: [String: Int] = [:]
    private var expected: [String: Expectation] = [:]
    /// How often the proxy has sent each word.
    private var sendCounts: [Substring: Int] = [:]
    /// For each of those words, how many others were sent before it was sent last.
    private var lastPlaces: [Substring: Int] = [:]
    private var sentWordCount = 0
    private var writingLinks: [Link] = []
    /// The links that have subscribed, oldest first.
    private var subscribers: [(link: Link, runID: String?, at: Int)] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func runCount(of value: String) -> Int { runs[value]?.count ?? 0 }

    func expect(_ value: String, as write: ModelClient.Write, of client: ModelClient) { expected[value] = Expectation(write: write, client: client) }

    func proxySent(on wire: SocketWire, _ bytes: [UInt8]) {
        guard wire.remote.port == ModelRedis.usualPort else { return replyIsSent(wire) }
        if bytes.count < 200, String(decoding: bytes, as: UTF8.self).contains("SUBSCRIBE"), !bytes.contains(UInt8(ascii: "_")) {
            subscribers.append((Link(wire: wire), wire.remote.ip.flatMap(runID), timeline.now))
        }
        // Only values, transactions and the ERROR of CLIENT UNBLOCK matter, and the watch's questions would take most of the time.
        let endsWait = bytes.suffix(7).elementsEqual("ERROR\r\n".utf8)
        guard endsWait || wire.queuedValues != nil || bytes.contains(where: { $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: "M") }) else { return }
        let words = String(decoding: bytes, as: UTF8.self).utf8.split { $0 == 13 || $0 == 10 }.map { Substring($0) }
        for word in words {
            sendCounts[word, default: 0] += 1
            lastPlaces[word] = sentWordCount
            sentWordCount += 1
        }
        for value in committedValues(in: words, on: wire) {
            timeline.note("the proxy sends \(value) to \(wire.remote)")
            writeIsCommitted(value)
        }
        // Such a link outlasts the fence for a moment, to learn whether the command has taken anything. It counts again with its next write.
        if endsWait || words.contains("BLPOP") || words.contains("XREAD") {
            writingLinks.removeAll { $0.wire === wire }
        }
        guard words.contains("RPUSH") else { return }
        writeIsSent(wire)
        writingLinks.removeAll { $0.wire === wire || $0.wire?.isOpen != true }
        if let other = writingLinks.compactMap(\.wire).first(where: { $0.remote != wire.remote }) {
            violations.append("at \(timeline.now) a write goes to \(wire.remote) while a link to \(other.remote) stands")
        }
        writingLinks.append(Link(wire: wire))
    }

    /// Returns the values that a server will write when it gets `words`. Those of a transaction count with its EXEC.
    private func committedValues(in words: [Substring], on wire: SocketWire) -> [String] {
        var values: [String] = []
        for (index, word) in words.enumerated() {
            switch word {
            case "MULTI": wire.queuedValues = []
            // With an argument, EXEC aborts.
            case "EXEC" where words[..<index].dropLast().last == "*1": values += wire.queuedValues.take() ?? []
            case "EXEC", "DISCARD": wire.queuedValues = nil
            case _ where expected[String(word)] == nil: continue
            case _ where wire.queuedValues == nil: values.append(String(word))
            default: wire.queuedValues?.append(String(word))
            }
        }
        return values
    }

    /// Returns whether the proxy may end a subscription over HTTP now, which tells its client that it may miss messages.
    func mayEndWebSubscription() -> Bool { isHoldOver() || mayEndSubscription() }

    private func mayEndSubscription() -> Bool {
        exceptions.grant(.lateSubscriber, if: isMasterSilent()) || exceptions.grant(.subscriberAtSameMaster, if: hasSubscribedAtSameProcess)
    }

    /// Whether the proxy has just subscribed at a process that has outlived an earlier such link.
    private var hasSubscribedAtSameProcess: Bool {
        subscribers.filter { timeline.now - $0.at < 3500 }.contains { recent in
            subscribers.contains { earlier in
                let hasEnded = earlier.link.wire?.isOpen != true && earlier.at < recent.at
                return hasEnded && earlier.runID != nil && earlier.runID == recent.runID
            }
        }
    }

    func proxyClosed(_ client: ModelClient) {
        guard client.habits.state != .webSubscription || !mayEndWebSubscription() else { return }
        guard client.habits.state != .subscription || !mayEndSubscription() else { return }
        let awaited = client.unanswered.first.map { "\($0.words), sent at \($0.sentAt)" } ?? "nothing"
        violations.append("at \(timeline.now) client\(client.number) is disconnected while it awaits \(awaited)")
    }

    /// Forgets the runs of writes that are reported as not run, if the proxy's master lacks them.
    func clientIsTold(_ reply: ReplyValue, to command: ModelClient.Command) {
        replyArrived(reply, command)
        // That server may have become the master again.
        for value in command.values where reply.isResult && runCount(of: value) == 0 && confirmingMaster?()?.count(of: value) == 1 {
            runs[value] = strayRuns[value].map { [$0] }
        }
        let isReportedAsNotRun = reply == .null || ![nil, "UNKNOWN"].contains(reply.errorCode)
        guard let master = confirmingMaster?(), isReportedAsNotRun else { return }
        for value in command.values where master.count(of: value) == 0 {
            forgetRuns(of: value)
        }
        for value in command.values where runCount(of: value) > 0 {
            let hasOutlastedMaster = term() - firstRunTerms[value, default: term()] >= 2
            if exceptions.grant(.masterTakenBack, if: hasOutlastedMaster) {
                runs[value] = nil
            }
        }
    }

    private func forgetRuns(of value: String) {
        if runs.removeValue(forKey: value) != nil {
            exceptions.grant(.runAtFormerMaster)
        }
    }

    func serverRan(_ value: String, at server: ModelRedis, on connection: ModelConnection) {
        firstRanAt[value] = firstRanAt[value] ?? timeline.now
        firstRunTerms[value] = firstRunTerms[value] ?? term()
        if let expectation = expected[value], let fault = fault(ofRunning: expectation, at: server, on: connection) {
            violations.append("at \(timeline.now) \(value) ran \(fault)")
        }
        // A former master that wakes runs what it had been sent, and loses that with its role.
        runCount += 1
        guard confirmingMaster?() ?? server === server else {
            strayRuns[value] = runCount
            return exceptions.grant(.runAtFormerMaster)
        }
        if confirmingMaster != nil, server.count(of: value) == 1 {
            forgetRuns(of: value)
        }
        runs[value, default: []].append(runCount)
        if runCount(of: value) > 1 { violations.append("\(value) ran twice") }
    }

    /// Returns why a write should not have run on this connection.
    private func fault(ofRunning expectation: Expectation, at server: ModelRedis, on connection: ModelConnection) -> String? {
        let (write, client) = (expectation.write, expectation.client)
        if let state = client.habits.state, !state.isKept(on: connection) {
            return "without its client's \(state)"
        }
        guard connection.user == client.habits.user else { return "as the user \(connection.user ?? "default")" }
        guard !write.transaction.isEmpty else { return nil }
        guard connection.transaction?.filter({ $0[0] == "RPUSH" }).map({ $0[2] }) == write.transaction else { return "without its whole transaction" }
        guard let watchIndex = write.watchIndex else { return nil }
        guard connection.watched[write.key] != nil else { return "behind a watch that was lost" }
        // A WATCH that is repeated on another link misses the changes in between. Only a client that has awaited its reply can tell.
        let lastChange = server.data.lists[write.key]?.last { !write.transaction.contains($0) }
        guard client.habits.goesStepByStep, let lastChange, let changedAt = firstRanAt[lastChange] else { return nil }
        return changedAt > client.commands[watchIndex].answeredAt ? "although \(lastChange) has changed its watched key" : nil
    }

    /// Returns all that has gone wrong. Call it once, when the clients have had time for their last replies.
    func verdict(on clients: [ModelClient]) -> [String] {
        for client in clients {
            if client.unansweredCount < 0 { violations.append("client\(client.number) got a reply to nothing") }
            if client.isOpen, client.unansweredCount > 0 { violations.append("client\(client.number) lacks \(client.unansweredCount) replies") }
            let answered = Array(zip(client.commands, client.replies))
            for (index, (command, reply)) in answered.enumerated() {
                let isOwnRead = client.habits.isOrdered && command.words[0] == "LINDEX"
                let writesBehind = isOwnRead ? (index..<client.commands.count).filter { client.commands[$0].writes(command.words[1]) } : []
                if let seen = reply.text, writesBehind.contains(where: { client.commands[$0].values == [seen] }) {
                    violations.append("\(command.words) has seen the write \(seen), which was sent after it")
                }
                let unknownWrites = writesBehind.filter { $0 < client.replies.count && client.replies[$0].errorCode == "UNKNOWN" }
                if reply.isResult, let write = unknownWrites.map({ client.commands[$0] }).first(where: { wasLastSent(command, after: $0) }) {
                    violations.append("\(command.words) was sent again after the write \(write.values), which may have run")
                }
                let mayBeOutdated = writesBehind.contains { $0 >= client.replies.count || client.replies[$0].errorCode == "UNKNOWN" }
                if exceptions.grant(.readBeforeWrite, if: mayBeOutdated && reply.errorCode == "UNKNOWN") {
                    continue
                }
                let isUnknownRead = command.kind == .read && reply.errorCode == "UNKNOWN"
                if exceptions.grant(.beyondClientMemory, if: isUnknownRead && client.bytesInFlight(with: command) > Storm.clientMemoryBytes) {
                    continue
                }
                // For a library that gives up, the hold is its own timeout.
                let hasOutlastedCaller = client.habits.givesUp && command.answeredAt - command.sentAt >= PatienceJudge.refusalMilliseconds
                if let fault = fault(of: reply, to: command), !exceptions.grant(.oldRead, if: fault == Self.notRetried && hasOutlastedCaller) {
                    violations.append("at \(command.answeredAt) \(command.words.map { $0.prefix(20) }) was answered \(reply), \(fault)")
                }
            }
            // A write with an unknown outcome may run at any later time on a server that the proxy has left.
            let order = answered.filter { $0.1.errorCode == nil }.flatMap(\.0.values).compactMap { runs[$0]?.first }
            if client.habits.isOrdered, order != order.sorted() { violations.append("the writes of client\(client.number) ran in another order") }
        }
        return violations
    }

    /// Few such reads meet a write that has really run, so the order of sending is judged too.
    private func wasLastSent(_ read: ModelClient.Command, after write: ModelClient.Command) -> Bool {
        guard let readPlace = lastPlaces[read.words[3][...]], let writePlace = lastPlaces[write.values[0][...]] else { return false }
        return readPlace > writePlace
    }

    private func fault(of reply: ReplyValue, to command: ModelClient.Command) -> String? {
        let ran = Set(command.values.map(runCount(of:)))
        let code = reply.errorCode
        counts[code ?? (reply == .null ? "null EXEC" : "success"), default: 0] += 1
        let isRefusedAsOne = command.kind == .webTransaction && code == "NOMASTER"
        switch (command.kind == .webTransaction ? (isRefusedAsOne ? .write : .exec) : command.kind, code) {
        case (.write, "NOREPLICAS") where confirmingMaster != nil, (.exec, "NOREPLICAS") where confirmingMaster != nil,
            (.exec, nil) where reply == .null, (.exec, "EXECABORT"), (.write, "NOMASTER"), (.write, "BUSY"), (.discard, nil):
            return ran == [0] ? nil : "so nothing of it may have run"
        case (.write, nil), (.exec, nil): return ran == [1] ? nil : "so all of it must have run once"
        case (.write, "UNKNOWN"), (.exec, "UNKNOWN"): return ran.count == 1 ? nil : "and ran in part"
        case (.setup, "UNKNOWN"), (.read, "UNKNOWN"), (.watch, "UNKNOWN"), (.unwatch, "UNKNOWN"):
            let wasRetried = command.kind == .read && command.words.contains { $0.hasPrefix("read-") && sendCounts[$0[...], default: 0] > 1 }
            let isOld = command.answeredAt - command.oldestSentAt >= holdMilliseconds
            if exceptions.grant(.readLostTwice, if: wasRetried) || exceptions.grant(.oldRead, if: isOld) {
                return nil
            }
            if exceptions.grant(.readAfterHold, if: timesAfterHold.contains(command.answeredAt)) {
                return nil
            }
            if exceptions.grant(.errorAfterLeaving, if: command.isAnsweredAfterLeaving) {
                return nil
            }
            suspectsLeft -= 1
            return exceptions.grant(.suspectedRead, if: suspectsLeft >= 0) ? nil : Self.notRetried
        case (.queued, nil): return reply == .simpleString("QUEUED") ? nil : "so it is outside of its transaction"
        case (_, nil), (_, "BUSY"), (.setup, "NOMASTER"), (.read, "NOMASTER"), (.watch, "NOMASTER"), (.unwatch, "NOMASTER"): return nil
        default: return "which is no answer to it"
        }
    }
}
