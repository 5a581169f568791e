import Forwarding
import RESP

/// Rounds whose commands are chosen anew each time. Each comes with what is done with its reply, which must not use the connection.
package struct ScriptedQuestions: ServerQuestions {
    package typealias Question = (ReplyValue) -> Void
    package typealias Script = [(Question, command: [String])]

    private let script: (_ isConnectionNew: Bool) -> Script
    private var unanswered = 0

    init(_ script: @escaping (_ isConnectionNew: Bool) -> Script) { self.script = script }

    /// Returns one line of a script, spelled so that no client's MONITOR shows it.
    package static func line(_ name: String, _ arguments: String..., answered: @escaping Question = { _ in }) -> (Question, command: [String]) {
        (answered, [OwnCommand.spelled(name)] + arguments)
    }

    /// Returns `commands` as lines that share one handler.
    static func lines(_ commands: [[String]], answered: @escaping Question = { _ in }) -> Script {
        commands.map { (answered, $0.prefix(1).map(OwnCommand.spelled) + $0.dropFirst()) }
    }

    mutating func begin(isConnectionNew: Bool) -> Script {
        let lines = script(isConnectionNew)
        unanswered = max(1, lines.count)
        return lines.isEmpty ? [Self.line("PING")] : lines
    }

    mutating func received(_ reply: ReplyValue, to question: Question) -> ServerQuestionsStep<Question, Void> {
        question(reply)
        unanswered -= 1
        return unanswered > 0 ? .wait : .found(())
    }
}
