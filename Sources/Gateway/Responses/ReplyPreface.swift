import RESP

/// A query that runs before a command and whose result goes into the head of that command's response: the length of a value that
/// is requested in part, or the remaining lifetime of a key.
///
/// Both are sent one after the other. The preface belongs to one loop, together with its connection.
public final class ReplyPreface: Equatable {
    enum Question: Equatable {
        /// STRLEN
        case range(ByteRange)
        /// PTTL
        case lifetime
        /// EXISTS, because STRLEN says the same of an empty string and of a missing key.
        case existence
    }

    let question: Question
    let key: [UInt8]
    /// The query that goes before a range's; nil if the client may not run it.
    var existence: ReplyPreface?
    /// The result; nil if there is none yet, or if it was not a number.
    private(set) var number: Int64?

    init(_ question: Question, key: [UInt8]) {
        self.question = question
        self.key = key
    }

    var request: [UInt8] {
        let name: String =
            switch question {
            case .range: "STRLEN"
            case .lifetime: "PTTL"
            case .existence: "EXISTS"
            }
        return CommandWriter.encode([Array(name.utf8), key])
    }

    /// Stores the result.
    func take(_ reply: Span<UInt8>) {
        var reader = ReplyReader()
        if case .integer(let number)? = reader.next(in: reply) { self.number = number }
    }

    public static func == (left: ReplyPreface, right: ReplyPreface) -> Bool { left === right }
}
