import EventLoop
import Forwarding
import RESP
import Servers

/// A server process that has received all known scripts, and how to recognize it.
struct ScriptHolder {
    private enum Mark {
        case processID(String)
        /// The digest of an empty script that no other process has, for a user who may not call INFO.
        case script(String)
    }

    private static let information: [UInt8] = OwnCommand.encode("INFO", "server")

    let generation: UInt64
    private let mark: Mark

    /// Returns the question which process answers.
    ///
    /// - Parameters:
    ///   - earlier: requests that are sent before it.
    ///   - marks: whether a script is loaded as a mark at once, and not only after INFO was refused.
    ///   - done: gets the link and the holder, unless the link is lost.
    static func identification(
        in generation: UInt64, after earlier: (bytes: [UInt8], count: Int) = ([], 0), marks: Bool,
        done: @escaping ((link: UpstreamLink, holder: ScriptHolder)?) -> Void
    ) -> ServerQuestion {
        let script: [UInt8] = Array("-- Mastergate \(Chance.number())".utf8)
        let marking: [UInt8] = marks ? OwnCommand.encode("SCRIPT", [Array("LOAD".utf8), script]) : []
        return ServerQuestion(earlier.bytes + marking + information, count: earlier.count + (marks ? 2 : 1)) { answered in
            guard let answered else { return done(nil) }
            let processID: String? = ServerInformation(answered.answer).identity.processID
            guard processID != nil || marks else {
                let again: ServerQuestion = identification(in: generation, marks: true, done: done)
                again.isConfirmed = false
                return again.ask(on: answered.link)
            }
            let mark: Mark = processID.map(Mark.processID) ?? .script(Digests.hexadecimal(Digests.sha1(script.span)))
            done((answered.link, ScriptHolder(generation: generation, mark: mark)))
        }
    }

    /// The request whose reply ``isRecognized(by:)`` reads.
    var question: [UInt8] {
        switch mark {
        case .processID: Self.information
        case .script(let digest): CommandWriter.encode("SCRIPT", "EXISTS", digest)
        }
    }

    func isRecognized(by answer: ReplyValue) -> Bool {
        switch mark {
        case .processID(let known): ServerInformation(answer).identity.processID == known
        case .script: answer.elements == [.integer(1)]
        }
    }
}
