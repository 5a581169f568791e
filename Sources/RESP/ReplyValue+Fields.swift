extension ReplyValue {
    /// The text of an error without the arguments that it quotes, which may be secret.
    package var errorText: String? { if case .error(let text) = self { ErrorText.withoutArguments(text) } else { nil } }

    /// The entries of a map, or of a list of alternating names and values.
    package var pairs: [(name: ReplyValue, value: ReplyValue)] {
        let items = elements ?? []
        return stride(from: 1, to: items.count, by: 2).map { (items[$0 - 1], items[$0]) }
    }

    /// The value of a field among ``pairs``; null if there is none.
    package subscript(name: String) -> ReplyValue { pairs.first { $0.name.text == name }?.value ?? .null }
}
