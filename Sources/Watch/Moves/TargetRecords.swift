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

    init(_ target: WatchedPool, _ record: MoveRecord, changed: @escaping () -> Void) {
        self.target = target
        self.record = record
        self.changed = changed
    }

    var states: [MoveRecord.State?] { replies.values.filter { $0.errorText == nil }.map(record.state) }
    var haveAllAnswered: Bool { states.count == questions.count && target.watch.cluster?.unownedSlots.isEmpty != false }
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
        for (server, reply) in replies where reply.errorText == nil && record.state(in: reply) != .moved {
            questions[server]?.ask(record.update(to: .moved)) { [unowned self] result in
                writeProblem = result.errorText.map { "\(server): \($0)" }
                guard writeProblem == nil else { return }
                read(at: server)
            }
        }
    }

    func close() { for question in questions.values { question.close() } }

    private func read(at server: Endpoint) {
        questions[server]?.ask(record.query) { [unowned self, askedIn = generation] reply in
            guard askedIn == generation else { return read(at: server) }
            replies[server] = reply
            changed()
        }
    }

    private func followMasters() {
        let shards = target.watch.cluster?.shards.compactMap { Endpoint($0.address, defaultPort: nil) }
        let masters = shards ?? target.watch.topology.master.map { [$0.endpoint] } ?? []
        for server in questions.keys where !masters.contains(server) {
            questions.removeValue(forKey: server)?.close()
            replies[server] = nil
        }
        for server in masters where questions[server] == nil {
            let serverName = target.context.observers.serverName(of: server)
            questions[server] = RepeatedQuestion(target.context, server, serverName: serverName, clientName: record.followerName)
        }
    }
}
