/// All settings as tables in Markdown, the common ones first. A test checks that the manual contains them.
package enum SettingsReference {
    private static let common = [
        "sentinel.addresses", "sentinel.master_names", "sentinel.password", "upstream", "cluster", "redis.user", "redis.password", "listen.address",
        "http.address", "admin.address", "client.password", "client.allow", "failover.hold", "writes.confirm", "redis.read_policy", "log.level",
    ]

    /// Each with the beginnings of its settings. The longest beginning decides.
    private static let groups: [(title: String, beginnings: [String])] = [
        ("Failovers and confirmed writes", ["failover.", "writes.", "scan."]),
        ("Sentinels", ["sentinel."]),
        ("Connections to Redis", ["redis.", "scripts.", "mirror_"]),
        ("Replica reads and the cache", ["redis.read_", "redis.scripts_", "cache."]),
        ("All clients", ["client.", "memory."]),
        ("The Redis port", ["listen."]),
        ("The HTTP port", ["http."]),
        ("TLS", ["tls", "listen.tls", "http.tls", "redis.tls", "sentinel.tls"]),
        ("The admin port and the log", ["admin.", "log.", "readiness"]),
        ("Kubernetes documents", ["rules", "resolve", "kubernetes."]),
        ("The process", [""]),
    ]

    package static var markdown: String {
        let first = common.compactMap { path in SettingKey.all.first { $0.path == path } }
        let others = SettingKey.all.filter { !common.contains($0.path) }
        let tables = groups.map { group in table(group.title, others.filter { group.beginnings.contains(longestBeginning(of: $0)) }) }
        return ([table("Common settings", first)] + tables).joined(separator: "\n")
    }

    private static func longestBeginning(of key: SettingKey) -> String {
        groups.flatMap(\.beginnings).filter(key.path.hasPrefix).max { $0.count < $1.count } ?? ""
    }

    private static func table(_ title: String, _ keys: [SettingKey]) -> String {
        var lines = ["### \(title)", "", "| key | default | what it sets |", "|---|---|---|"]
        for key in keys {
            let standard = key.defaultText.isEmpty ? "" : "`\(cell(key.defaultText))`"
            lines.append("| `\(key.path)` | \(standard) | \(cell(key.summary))\(key.isReloadable ? " ↻" : "") |")
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func cell(_ text: String) -> String { text.map { $0 == "|" ? "\\|" : String($0) }.joined() }
}
