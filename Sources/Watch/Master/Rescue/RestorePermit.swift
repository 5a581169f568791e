import Bytes
import Durability
import EventLoop
import RESP
import Servers

/// An operator's word that a master may come back with older data. It is a key at the master, so the replicas have it while the master is
/// away, and every instance finds it there. The key ends when the replicas copy the backup.
enum RestorePermit {
    /// Remembers a permit without a question to the replicas, which may answer none.
    struct Grant {
        private let endsAt: Int
        /// The permit ends with these processes' successors.
        private let processIDs: [Endpoint: String?]

        init(for masters: [Endpoint], _ context: ServerContext) {
            endsAt = context.loop.nowMilliseconds + RestorePermit.milliseconds
            processIDs = Dictionary(masters.map { ($0, context.observers[$0]?.record.id) }) { first, _ in first }
        }

        func covers(_ master: Endpoint, _ context: ServerContext) -> Bool {
            context.loop.nowMilliseconds < endsAt && processIDs[master] == .some(context.observers[master]?.record.id)
        }
    }

    private static let milliseconds = 3_600_000

    static func key(tag: String) -> String { Marker(name: "restore", tag: tag, database: 0).key }

    /// Reads a reply to EXISTS. Returns nil if the server is a replica that answers no reads without its master.
    static func isGiven(by reply: ReplyValue) -> Bool? { reply.errorCode == .masterDown ? nil : reply == .integer(1) }

    /// Sets or removes the key at the master of `context`.
    ///
    /// - Parameter done: gets why that has failed; nil if it has not.
    static func set(_ isGiven: Bool, at context: WatchContext, _ done: @escaping (String?) -> Void) {
        let replacer = context.replication.arbiter?.replacer
        guard let master = replacer?.shard(at: context)?.master, let tag = replacer?.commonTag(at: context) else {
            return done("there is no master at the moment")
        }
        var interest: ServerInterest?
        var problem: String? = "\(master) does not answer"
        var pause: LoopTimer?
        interest = context.observers.observe(master, []) { _ in
            interest.take()?.cancel()
            // A script may stop the master next, so the ``PermitWitness`` of every instance must have seen the key by then.
            pause = LoopTimer(context.loop, milliseconds: Pace.calm + 3 * Pace.permit) { if pause.take() != nil { done(problem) } }
        }
        let answered: ScriptedQuestions.Question = { problem = $0.errorText.map { "\(master) refuses the key \(key(tag: tag)): \($0)" } }
        let giving = ScriptedQuestions.line("SET", key(tag: tag), "1", "PX", "\(milliseconds)", answered: answered)
        interest?.commands = [isGiven ? giving : ScriptedQuestions.line("PEXPIRE", key(tag: tag), "0", answered: answered)]
        interest?.ask()
    }
}
