import RESP

/// The questions that one kind of control connection asks a Redis server, and what the replies mean. It knows no socket.
///
/// A round begins with ``begin(isConnectionNew:)``, and ends with ``ServerQuestionsStep/found(_:)``.
protocol ServerQuestions {
    associatedtype Question
    associatedtype Finding
    typealias Step = ServerQuestionsStep<Question, Finding>

    /// The longest reply that is read, in bytes.
    static var replyBytesMax: Int { get }

    /// Begins a round, and returns its first commands with what they ask.
    mutating func begin(isConnectionNew: Bool) -> [(Question, command: [String])]
    /// Reads the reply to one question. Replies come in the order of the questions.
    mutating func received(_ reply: ReplyValue, to question: Question) -> Step
}

extension ServerQuestions {
    static var replyBytesMax: Int { 1 << 20 }
}

/// What follows from a reply.
enum ServerQuestionsStep<Question, Finding> {
    /// Other replies are awaited.
    case wait
    case ask([(Question, command: [String])])
    /// The round is over.
    case found(Finding)
}
