/// The unparsed text of one setting from one source.
struct SettingEntry {
    /// A text and its place.
    struct Item {
        let text: String
        let source: SettingSource
        /// Whether only a comma stands between the item and the one before, so that the author may have meant both as one.
        var followsComma = false
    }

    let key: SettingKey
    /// The items of a list; otherwise the single text, or several if a list was given where none is allowed.
    let items: [Item]
    let source: SettingSource
    /// Whether the source has a sequence, which only lists may be.
    let isSequence: Bool

    /// The value, if it was read without a text in between.
    private(set) var known: SettingValue?

    var isEmpty: Bool { known == nil && (key.type.isList ? items.isEmpty : items.allSatisfy(\.text.isEmpty)) }

    /// Creates an entry from a value that was read from the file `name`.
    init(_ key: SettingKey, value: SettingValue, _ place: YAMLPlace, in name: String) {
        self.init(key, text: "", .file(name: name, line: place.line, column: place.column))
        known = value
    }

    /// Creates an entry from one text. The text of a list is split at commas.
    init(_ key: SettingKey, text: String, _ source: SettingSource) {
        self.init(key, texts: [text], source)
    }

    /// Creates an entry from several texts of one source, such as a repeated flag. If the setting is not a list, the last text
    /// counts.
    init(_ key: SettingKey, texts: [String], _ source: SettingSource) {
        self.key = key
        self.source = source
        isSequence = false
        if key.type.isList {
            items = texts.flatMap { text in
                let hasQuotedItems: Bool = ["[\"", "['"].contains(where: text.filter { !$0.isWhitespace }.hasPrefix)
                return Self.parts(of: text, key).enumerated().map { Item(text: $1, source: source, followsComma: $0 > 0 && !hasQuotedItems) }
            }
        } else {
            items = texts.suffix(1).map { Item(text: key.type == .secret ? $0 : InputText.trimmed($0), source: source) }
        }
    }

    /// Splits a list at its commas, of which one may stand at the end.
    private static func parts(of whole: String, _ key: SettingKey) -> [String] {
        let text = InputText.trimmed(whole)
        // Blanks are a secret that is missing, not a wish for none.
        guard !text.isEmpty else { return key.type == .secrets && !whole.isEmpty ? [text] : [] }
        if let items = bracketedItems(text) { return items }
        var pieces = text.split(separator: ",", omittingEmptySubsequences: false)
        // A URL has commas of its own, and no error must show a piece of a password.
        if AddressURLs.takesURLs(key), text.contains("@") || pieces.contains(where: { RedisURL.isURL($0.drop { $0 == " " }) }) {
            let first =
                pieces.firstIndex { !$0.hasPrefix("unix:/") && $0.contains("/") || RedisURL.isURL($0) }
                ?? (text.hasPrefix("unix:") ? pieces.count : 0)
            if first < pieces.count { pieces = pieces[..<first] + [text[pieces[first].startIndex...]] }
        }
        let parts = pieces.map { InputText.trimmed(String($0)) }
        return parts.count > 1 && parts.last == "" ? parts.dropLast() : parts
    }

    /// Returns the items of a list that is written as in a file, `["a", "b"]` or `[a, b]`; nil for any other text, such as `[::1],[::2]`.
    private static func bracketedItems(_ text: String) -> [String]? {
        guard text.hasPrefix("["), text.hasSuffix("]") else { return nil }
        if text.contains("\""), let items = try? JSONTreeReader.read(Array(text.utf8), ParsedDocument.Limits()).first?.root.items {
            return items.allSatisfy { $0.text != nil } ? items.compactMap(\.text) : nil
        }
        let inner = text.dropFirst().dropLast()
        guard inner.contains(",") || inner.hasPrefix("'"), !inner.contains("]") else { return nil }
        return inner.split(separator: ",").map { InputText.unquoted(String($0)) ?? InputText.trimmed(String($0)) }
    }

    /// Creates an entry from the items of a sequence, each with its own place.
    init(_ key: SettingKey, sequence: [Item], _ source: SettingSource) {
        self.key = key
        self.source = source
        isSequence = true
        items = sequence.map { Item(text: InputText.trimmed($0.text), source: $0.source, followsComma: $0.followsComma) }
    }

    /// Returns the value. If it is invalid, returns nil and adds an error for each invalid item.
    func value(_ errors: inout [SettingsError]) -> SettingValue? {
        if let known { return known }
        let type = key.type
        guard type.isList else {
            guard !isSequence, let item = items.first else {
                errors.append(SettingsError(source, key: key.path, "expected \(type.expectation), found a list"))
                return nil
            }
            return parse(item, &errors)
        }
        guard items.count <= SettingType.itemsMax else {
            errors.append(SettingsError(source, key: key.path, "more than \(SettingType.itemsMax) items"))
            return nil
        }
        if type == .listeners, items.count > 1, let off = items.first(where: { SettingType.isOff($0.text) }) {
            errors.append(SettingsError(off.source, key: key.path, "off cannot be combined with an address"))
            return nil
        }
        let values = items.compactMap { parse($0, &errors) }
        return values.count == items.count ? type.merge(values) : nil
    }

    private func parse(_ item: Item, _ errors: inout [SettingsError]) -> SettingValue? {
        // Secrets are checked once it is known which of them count.
        let flaw = key.type.isSecret || item.source == .standard ? nil : InputText.flaw(of: item.text)
        do throws(SettingFault) {
            let value = try key.type.parse(item.text)
            if let flaw { errors.append(.warning(item.source, key: key.path, flaw)) }
            return value
        } catch {
            let cause = flaw ?? (item.text.contains("\t") ? "holds a tab" : nil)
            errors.append(SettingsError(item.source, key: key.path, error.message + (cause.map { "; it \($0)" } ?? "")))
            return nil
        }
    }
}
