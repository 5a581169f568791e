import RESP

/// Lenient access to the parts of a reply.
extension ReplyValue {
    package var items: [ReplyValue] { elements ?? [] }
    package var wholeNumber: Int? { if case .integer(let value) = self { Int(value) } else { text.flatMap { Int($0) } } }
    package var refusalText: String? { if case .error(let text) = self { ErrorText.withoutArguments(text) } else { nil } }

    /// A string or an integer as the argument of a command.
    package var argument: [UInt8] {
        switch self {
        case .bulkString(let bytes): bytes
        case .integer(let value): Array(String(value).utf8)
        default: Array((text ?? "").utf8)
        }
    }

    /// The items of a list of alternating names and values.
    package var pairs: [(name: ReplyValue, value: ReplyValue)] {
        let items = items
        return stride(from: 1, to: items.count, by: 2).map { (items[$0 - 1], items[$0]) }
    }

    package subscript(name: String) -> ReplyValue { pairs.first { $0.name.text == name }?.value ?? .null }
}
