/// Converts the tree of a configuration file into entries, and anything that is not a setting into errors.
struct SettingsFile {
    let name: String
    private(set) var entries: [SettingEntry] = []
    private(set) var errors: [SettingsError] = []
    /// The keys seen so far with their places. `http: {address: …}` and `http.address: …` are the same key.
    private var seen: [String: YAMLPlace] = [:]

    /// Keys at the top that begin so are passed over, as in a Compose file. They hold anchors.
    private static let extensionPrefix = "x-"

    init(name: String, bytes: [UInt8]) {
        self.name = name
        do throws(YAMLError) {
            guard let document = try ParsedDocument.only(in: bytes) else { return }
            // What follows from a character that cannot be seen would only confuse.
            errors = document.problems.map { $0.inFile(name) }
            guard document.problems.allSatisfy(\.isDuplicate) else { return }
            let root = document.root
            switch root.content {
            case .mapping(let members): for member in members where !member.key.hasPrefix(Self.extensionPrefix) { read(member, section: nil) }
            case .null: return
            default: add(root.place, "", "expected a mapping of settings, found \(root.kind)")
            }
        } catch {
            errors = [error.inFile(name)]
        }
    }

    private mutating func read(_ member: YAMLNode.Entry, section: String?) {
        let path = (section.map { $0 + "." } ?? "") + member.key
        if let key = SettingKey.fileKeys.first(where: { $0.path == path }) {
            if isNew(path, member.keyPlace) { readList(member.value, key) }
        } else if let key = SettingKey.named(path) {
            if isNew(path, member.keyPlace) { read(member.value, as: key) }
        } else if section == nil, let kind = SettingScope.Kind(rawValue: path) {
            if isNew(path, member.keyPlace) { read(member.value, as: kind) }
        } else if section == nil, readScoped(member) {
            return
        } else if section == nil, SettingKey.sections.contains(path) {
            switch member.value.content {
            case .mapping(let members): for inner in members { read(inner, section: path) }
            case .null: return
            default:
                let example = SettingKey.all.first { $0.section == path }?.path ?? path
                add(member.value.place, path, "expected a section with keys such as \(example), found \(member.value.kind)")
            }
        } else {
            let sections = section == nil ? SettingKey.sections.sorted() + SettingScope.Kind.allCases.map(\.rawValue) : []
            let known = (SettingKey.all + SettingKey.fileKeys).map(\.path) + sections
            let nearest = NearestName.find(path, among: known + Self.synonyms.keys.sorted()).map { Self.synonyms[$0] ?? $0 }
            addUnknownKey(member, in: section, suggestion: nearest)
        }
    }

    /// Between braces, a forgotten colon or an unquoted comma turns a part of a secret into a key without a value. Such a key is not shown.
    mutating func addUnknownKey(_ member: YAMLNode.Entry, in section: String?, suggestion: String?) {
        if case .null = member.value.content, suggestion == nil || member.key.contains(" ") {
            let message: String = "an unknown key without a value; a key needs a colon, and between braces, a value with a comma needs quotes"
            return add(member.keyPlace, section ?? "", message)
        }
        add(member.keyPlace, (section.map { $0 + "." } ?? "") + member.key, "unknown key", suggestion: suggestion)
    }

    /// Names that other programs, or our own flags, use for these keys. They are suggested but not accepted.
    private static let synonyms = [
        "http.listen": "http.address", "http.port": "http.address", "admin.listen": "admin.address",
        "admin.port": "admin.address", "listen.port": "listen.address", "redis.address": "upstream",
        "sentinels": "sentinel.addresses", "sentinel.sentinels": "sentinel.addresses", "allow": "client.allow",
        "master_name": "sentinel.master_names", "allowlist": "client.allow", "whitelist": "client.allow", "client.allowlist": "client.allow",
        "client.whitelist": "client.allow", "requirepass": "client.password",
    ]

    /// Records a key. If it was given before, adds an error and returns false.
    mutating func isNew(_ path: String, _ place: YAMLPlace) -> Bool {
        if let first = seen[path] {
            add(place, path, "given twice; first in line \(first.line)")
            return false
        }
        seen[path] = place
        return true
    }

    mutating func add(_ place: YAMLPlace, _ key: String, _ message: String, suggestion: String? = nil) {
        errors.append(SettingsError(source(place), key: key, message, suggestion: suggestion))
    }

    mutating func add(_ entry: SettingEntry) { entries.append(entry) }

    mutating func read(_ node: YAMLNode, as key: SettingKey) {
        let place = source(node.place)
        switch node.content {
        case .scalar(let text): entries.append(SettingEntry(key, text: text, place))
        case .sequence(let nodes):
            var items: [SettingEntry.Item] = []
            for (index, node) in nodes.enumerated() {
                if case .scalar(let text) = node.content {
                    let followsComma: Bool = index > 0 && Self.areJoinedByComma(nodes[index - 1], node)
                    items.append(SettingEntry.Item(text: text, source: source(node.place), followsComma: followsComma))
                } else {
                    add(node.place, key.path, "expected \(key.type.expectation), found \(node.kind) in the list")
                }
            }
            if items.count == nodes.count { entries.append(SettingEntry(key, sequence: items, place)) }
        case .null, .mapping:
            let hint = key.type.isSecret ? "; a secret that begins with #, & or { needs quotes" : ""
            errors.append(SettingsError(place, key: key.path, "expected \(key.type.expectation), found \(node.kind)\(hint)"))
        }
    }

    /// Returns whether two items stand as in `[a, b]`, which leaves no room for quotes around the first.
    private static func areJoinedByComma(_ first: YAMLNode, _ second: YAMLNode) -> Bool {
        let end: Int = first.place.column + (first.text?.unicodeScalars.count ?? 0)
        return second.place.line == first.place.line && second.place.column <= end + ", ".count
    }

    private func source(_ place: YAMLPlace) -> SettingSource { place.inFile(name) }
}
