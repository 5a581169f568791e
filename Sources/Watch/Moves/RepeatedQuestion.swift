import Bytes
import Forwarding
import RESP

/// A connection on which one command at a time is sent to one server.
final class RepeatedQuestion {
    private var connection: ServerConnection<ScriptedQuestions>?
    private var command: [String] = []
    private var reply = ReplyValue.null
    private var answered: ((ReplyValue) -> Void)?
    private var sentName: String?
    /// Is set before the next command.
    var clientName: String?

    init(_ context: WatchContext, _ server: Endpoint) {
        let questions = ScriptedQuestions { [unowned self] isConnectionNew in
            let needsName = exchange(&sentName, with: clientName) != clientName || isConnectionNew
            let naming = needsName && !context.isReadOnly ? clientName.map { [ScriptedQuestions.line("CLIENT", "SETNAME", $0)] } : nil
            return (naming ?? []) + [({ [unowned self] in reply = $0 }, command.prefix(1).map { OwnCommand.spelled($0) } + command.dropFirst())]
        }
        connection = ServerConnection(context, server, questions) { [weak self] answer in
            guard let self else { return }
            if case .lost(let failure) = answer { reply = .error(failure.description) }
            // The receiver may ask again or close the connection, which must not happen within its callback.
            context.loop.atTurnEnd { [self, reply, isAwaited = answered != nil] in if isAwaited { answered.take()?(reply) } }
        }
        if let serverName = context.observers.serverName(of: server) { connection?.serverName = serverName }
    }

    /// Does nothing while a command is unanswered. A lost connection is answered as an error.
    func ask(_ command: [String], _ answered: @escaping (ReplyValue) -> Void) {
        guard self.answered == nil else { return }
        self.command = command
        self.answered = answered
        connection?.ask()
    }

    func close() {
        answered = nil
        connection?.close()
    }
}
