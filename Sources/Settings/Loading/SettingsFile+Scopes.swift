/// `pools` and `services`: named entries with their own settings.
extension SettingsFile {
    mutating func read(_ node: YAMLNode, as kind: SettingScope.Kind) {
        switch node.content {
        case .null: return
        case .mapping(let members):
            for member in members {
                guard MasterName.isValid(member.key) else {
                    add(member.keyPlace, "\(kind.rawValue).\(member.key)", "a name has letters, digits, '.', '-' and '_'")
                    continue
                }
                guard case .mapping(let settings) = member.value.content, !settings.isEmpty else {
                    let example = kind == .pools ? "servers: [HOST:PORT]" : "routes: [{pool: NAME}]"
                    add(member.value.place, "\(kind.rawValue).\(member.key)", "expected at least one setting of a \(kind.noun), such as \(example)")
                    continue
                }
                for setting in settings { read(setting, kind, member.key, below: "") }
            }
        default: add(node.place, kind.rawValue, "expected names of \(kind.rawValue), each with its settings, found \(node.kind)")
        }
    }

    /// Reads a whole path such as `pools.cache.tls`, as messages write it. Returns false if `member` is no such path.
    mutating func readScoped(_ member: YAMLNode.Entry) -> Bool {
        let parts: [String] = member.key.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard parts.count > 2, let kind = SettingScope.Kind(rawValue: parts[0]) else { return false }
        // A name may contain dots, so the longest known setting ends it.
        let splits: [(name: String, path: String)] = (2..<parts.count).map {
            (parts[1..<$0].joined(separator: "."), parts[$0...].joined(separator: "."))
        }
        let (name, path): (String, String) = splits.first { split in kind.keys.contains { $0.path == split.path } } ?? splits[0]
        guard MasterName.isValid(name) else { return false }
        read(YAMLNode.Entry(key: path, keyPlace: member.keyPlace, value: member.value), kind, name, below: "")
        return true
    }

    private mutating func read(_ member: YAMLNode.Entry, _ kind: SettingScope.Kind, _ name: String, below prefix: String) {
        let path = prefix + member.key
        let whole = "\(kind.rawValue).\(name).\(path)"
        if let key = SettingKey.named(path, of: kind, name) {
            guard isNew(whole, member.keyPlace) else { return }
            return SettingKey.fileKeys.contains { $0.path == path } ? readList(member.value, key) : read(member.value, as: key)
        }
        let hasInner = kind.keys.contains { $0.path.hasPrefix(path + ".") }
        if hasInner, case .mapping(let members) = member.value.content {
            for inner in members { read(inner, kind, name, below: path + ".") }
        } else if hasInner {
            add(member.value.place, whole, "expected a mapping of settings, found \(member.value.kind)")
        } else {
            let nearest = NearestName.find(path, among: kind.keys.map(\.path)).map { "\(kind.rawValue).\(name).\($0)" }
            addUnknownKey(member, in: String(whole.dropLast(member.key.count + 1)), suggestion: nearest)
        }
    }
}
