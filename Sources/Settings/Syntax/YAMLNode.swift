/// A value in a YAML or JSON document, with its place.
struct YAMLNode: Equatable, Sendable {
    enum Content: Equatable, Sendable {
        case scalar(String)
        /// A plain `~`, `null` or nothing at all.
        case null
        case sequence([YAMLNode])
        /// In the order written, without duplicate keys.
        case mapping([Entry])
    }

    struct Entry: Equatable, Sendable {
        let key: String
        let keyPlace: YAMLPlace
        let value: YAMLNode
    }

    let content: Content
    let place: YAMLPlace

    /// The type of the value, to complete the sentence `found …`.
    var kind: String {
        switch content {
        case .scalar: "text"
        case .null: "nothing"
        case .sequence: "a list"
        case .mapping: "a mapping"
        }
    }

    /// Returns the value of `key`; nil if this is no mapping, or has no such key.
    subscript(key: String) -> YAMLNode? { members.first { $0.key == key }.flatMap { $0.value.content == .null ? nil : $0.value } }

    /// The text of a scalar; nil for anything else.
    var text: String? { if case .scalar(let text) = content { text } else { nil } }

    /// The elements of a list; empty for anything else.
    var items: [YAMLNode] { if case .sequence(let items) = content { items } else { [] } }

    /// The entries of a mapping; empty for anything else.
    var members: [Entry] { if case .mapping(let members) = content { members } else { [] } }

    var isMapping: Bool { if case .mapping = content { true } else { false } }
}

/// A line and a column, both counted from 1.
struct YAMLPlace: Hashable, Sendable {
    let line: Int
    let column: Int

    func inFile(_ name: String) -> SettingSource { .file(name: name, line: line, column: column) }
}

struct YAMLError: Error, Hashable {
    let place: YAMLPlace
    /// The key, if the error concerns one.
    var key = ""
    let message: String
    /// Whether it is only that the key was given before. The last value counts.
    var isDuplicate = false

    func inFile(_ name: String) -> SettingsError { SettingsError(place.inFile(name), key: key, message) }
}

struct YAMLEntries {
    private(set) var all: [YAMLNode.Entry] = []
    private var indices: [String: Int] = [:]

    /// Returns an error if the key at `path` was given before.
    mutating func add(_ entry: YAMLNode.Entry, path: String) -> YAMLError? {
        guard let index = indices[entry.key] else {
            addDefault(entry)
            return nil
        }
        defer { all[index] = entry }
        return YAMLError(place: entry.keyPlace, key: path, message: "given twice; first in line \(all[index].keyPlace.line)", isDuplicate: true)
    }

    /// Adds an entry unless its key was given.
    mutating func addDefault(_ entry: YAMLNode.Entry) {
        guard indices[entry.key] == nil else { return }
        indices[entry.key] = all.count
        all.append(entry)
    }
}
