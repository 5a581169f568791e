import Bytes
import Migration
import Observability
import RESP
import Sentinel

/// Reads and writes the record of one move at the masters of its target. No master waits for another.
final class TargetRecords {
    private let target: WatchedPool
    private let record: MoveRecord
    private let changed: () -> Void
    private var questions: [Endpoint: RepeatedQuestion] = [:]
    private var replies: [Endpoint: ReplyValue] = [:]
    /// Answers to the questions of an earlier generation are outdated.
    private var generation = 0
    private var writeProblem: String?
    /// That of the cutover, for a record that must be written again.
    private var stamp: SourceStamp?
    private let hasArrived: Bool
    /// The source's process, once it has answered.
    var subject: SourceStamp.Subject?

    /// - Parameter hasArrived: whether this instance's clients are at the target.
    init(_ target: WatchedPool, _ record: MoveRecord, hasArrived: Bool, changed: @escaping () -> Void) {
        self.target = target
        self.record = record
        self.hasArrived = hasArrived
        self.changed = changed
    }

    /// The target's present masters, of which some may not have been asked yet.
    var masters: Set<Endpoint> {
        let shards: [Endpoint]? = target.finder?.cluster?.shards.compactMap { Endpoint($0.address, defaultPort: nil) }
        return Set(shards ?? target.watch.topology.master.map { [$0.endpoint] } ?? [])
    }

    var entries: [MoveRecord.Entry?] { answers.map { record.entries(in: $0, about: subject).first } }
    var haveAllAnswered: Bool {
        Set(questions.keys) == masters && answers.count == questions.count && target.finder?.cluster?.unownedSlots.isEmpty != false
    }
    /// Whether this instance will find the cutover also when the source is gone.
    var isMoveUnderOwnName: Bool { answers.contains(where: hasMoveUnderOwnName) }
    var problem: String? { replies.compactMap { server, reply in reply.errorText.map { "\(server): \($0)" } }.min() ?? writeProblem }

    func forgetAnswers() {
        generation += 1
        replies = [:]
    }

    func read() {
        followMasters()
        for server in questions.keys { read(at: server) }
    }

    /// Records the move at each master that is known to lack the record.
    func writeMoved() {
        let known = entries.compactMap(\.self)
        stamp = (known.first { $0.state == .moved } ?? known.first { $0.state == .complete })?.stamp ?? stamp
        for (server, reply) in replies where reply.errorText == nil && !hasMoveUnderOwnName(reply) {
            questions[server]?.ask(record.update(to: .moved, stamp)) { [unowned self] result in
                writeProblem = result.errorText.map { "\(server): \($0)" }
                guard writeProblem == nil else { return }
                read(at: server)
            }
        }
    }

    func close() { for question in questions.values { question.close() } }

    private var answers: [ReplyValue] { replies.values.filter { $0.errorText == nil } }

    private func hasMoveUnderOwnName(_ reply: ReplyValue) -> Bool {
        let found = record.entries(in: reply, about: subject)
        return found.contains { $0.record == record && $0.state == .moved && $0.stamp == found.first?.stamp }
    }

    private func read(at server: Endpoint) {
        questions[server]?.clientName = hasArrived ? record.arrivalName : subject?.followerName ?? record.followerName
        questions[server]?.ask(MoveRecord.query) { [unowned self, askedIn = generation] reply in
            guard askedIn == generation else { return read(at: server) }
            replies[server] = reply
            changed()
        }
    }

    private func followMasters() {
        let masters: Set<Endpoint> = masters
        for server in questions.keys where !masters.contains(server) {
            questions.removeValue(forKey: server)?.close()
            replies[server] = nil
        }
        for server in masters where questions[server] == nil { questions[server] = RepeatedQuestion(target.context, server) }
    }
}
