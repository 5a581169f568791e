import RESP

/// Lenient access to the parts of a reply.
extension ReplyValue {
    package var items: [ReplyValue] { elements ?? [] }
    package var wholeNumber: Int? { if case .integer(let value) = self { Int(value) } else { text.flatMap { Int($0) } } }

    /// A string or an integer as the argument of a command.
    package var argument: [UInt8] {
        switch self {
        case .bulkString(let bytes): bytes
        case .integer(let value): Array(String(value).utf8)
        default: Array((text ?? "").utf8)
        }
    }

}
