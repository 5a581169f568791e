import Bytes

enum EnvironmentSettings {
    /// Variables of the program that are no settings.
    private static let others = ["MASTERGATE_CONFIG", "MASTERGATE_PREDECESSOR"]
    /// The words by which a name sounds like a guard.
    private static let guardWords: [(word: String, key: SettingKey)] = [
        ("PASS", .clientPassword), ("AUTH", .clientPassword), ("TOKEN", .httpToken), ("ACL", .httpACL), ("ALLOW", .clientAllow),
    ]

    /// An unknown variable with our prefix is an error if it resembles a setting's or a guard's, and otherwise a warning.
    ///
    /// - Parameter entries: those of all sources. A variable that one of them reads by `env:` is not unknown.
    static func checkNames(in environment: [String: String], beside entries: [SettingEntry], _ errors: inout [SettingsError]) {
        let references: Set<String> = Set(entries.flatMap(\.items).map { SecretReference($0.text).text })
        let prefix = SettingKey.environmentPrefix
        let known = SettingKey.all.flatMap(\.environmentNames)
        for (name, value) in environment.sorted(by: <) where name.hasPrefix(prefix) && !(known + others).contains(name) {
            guard !isServiceLink(name, value), !references.contains("env:" + name) else { continue }
            let suffix = String(name.dropFirst(prefix.count))
            if SettingKey.all.contains(where: { $0.type.isSecret && $0.environmentNames.contains { $0 + "_FILE" == name } }) {
                errors.append(SettingsError(.environment(name), key: "", "unknown variable; write \(name.dropLast("_FILE".count))=file:PATH"))
            } else if suffix == "REDIS_URL" {
                errors.append(SettingsError(.environment(name), key: "", "unknown variable", suggestion: prefix + "UPSTREAM"))
            } else if suffix.utf8.count > 5, let nearest = NearestName.find(suffix, among: known.map { String($0.dropFirst(prefix.count)) }) {
                errors.append(SettingsError(.environment(name), key: "", "unknown variable", suggestion: prefix + nearest))
            } else if let meant = guardWords.first(where: { suffix.uppercased().contains($0.word) })?.key {
                let message = "is not a setting, so it keeps nobody out. Rename it, as to \(meant.environmentNames[0]), or remove it"
                errors.append(.refusal(.environment(name), key: "", message))
            } else {
                errors.append(.warning(.environment(name), key: "", "is not a setting, and has no effect; mastergate --help-all lists the variables"))
            }
        }
    }

    static func entries(_ environment: [String: String], _ errors: inout [SettingsError]) -> [SettingEntry] {
        var entries: [SettingEntry] = []
        for key in SettingKey.all {
            let given = key.environmentNames.filter { environment[$0] != nil }
            guard let name = given.first, let text = environment[name] else { continue }
            if let other = given.dropFirst().first(where: { environment[$0] != text }) {
                errors.append(SettingsError(.environment(other), key: key.path, "contradicts \(name), which is the same setting"))
            }
            let unquoted = InputText.unquoted(text)
            // Quotes can be a part of a secret, so they stay; but a comma between them would hide them.
            if key.type == .secrets, unquoted?.contains(",") == true {
                errors.append(SettingsError(.environment(name), key: key.path, "the list is in quotes, which would be parts of secrets; remove them"))
            }
            entries.append(SettingEntry(key, text: key.type.isSecret ? text : unquoted ?? text, .environment(name)))
        }
        return entries
    }

    /// Returns whether Kubernetes sets this variable in each pod for a Service whose name begins with ours.
    ///
    /// Source: https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables
    private static func isServiceLink(_ name: String, _ value: String) -> Bool {
        let (words, protocols) = (name.split(separator: "_"), ["TCP", "UDP", "SCTP"])
        if name.hasSuffix("_SERVICE_HOST") { return true }
        return words.indices.contains { index in
            guard words[index] == "PORT" else { return false }
            let rest = Array(words[index...].dropFirst())
            if words[index - 1] == "SERVICE" { return true }
            if rest.isEmpty { return protocols.contains { value.hasPrefix($0.lowercased() + "://") } }
            return rest.count > 1 && rest[0].utf8.allSatisfy(ASCII.isDigit) && protocols.contains(String(rest[1]))
        }
    }
}
