import Access
import Settings

/// The `ACL SETUSER` lines for a configuration, with a placeholder for each password.
package enum ACLText {
    /// What applications send is not in the configuration, so this is a starting point.
    private static let applicationRules = ["~*", "&*", "+@all", "-@dangerous"]
    static let sentinelRules =
        ["&*", "+ping", "+info", "+subscribe", "+psubscribe", "+client|setname"]
        + ["myid", "master", "masters", "get-master-addr-by-name", "replicas", "sentinels", "failover"].map { "+sentinel|\($0)" }

    package static func lines(_ settings: Settings) -> [String] { settings.pools.filter(\.routes.isEmpty).flatMap { lines($0, settings) } }

    private static func lines(_ pool: Settings.Pool, _ settings: Settings) -> [String] {
        let rights = RequiredRights(pool, in: settings)
        let user = pool.redis.credentials?.user
        let watcher = ((pool.source == .sentinels ? pool.sentinel.redisCredentials : nil) ?? pool.redis.watchCredentials ?? pool.redis.credentials)?
            .user
        // Redis refuses a pattern after ~* or &*.
        let commands = RedisRight.rules(of: rights.links + (watcher == user ? rights.watch : [])).filter { $0.hasPrefix("+") }
        var lines =
            ["# \(pool.name): at every Redis server"] + definition(of: user, setting: "\(pool.settingsPrefix).user", applicationRules + commands)
        if watcher != user { lines += definition(of: watcher, setting: "\(pool.settingsPrefix).watch_user", RedisRight.rules(of: rights.watch)) }
        if watcher == user { lines.append("# clients get these administrative rights too; set \(pool.settingsPrefix).watch_user to keep them apart") }
        guard pool.source == .sentinels, let credentials = pool.sentinel.credentials else { return lines }
        let rules = sentinelRules + (pool.redis.leadsFailovers ? LeadRules.sentinelRules : [])
        return lines + ["# \(pool.name): at every sentinel"] + definition(of: credentials.user, setting: "sentinel.user", rules)
    }

    /// Never narrows the default user, on which replicas, sentinels and operators may depend.
    private static func definition(of user: String?, setting: String, _ rules: [String]) -> [String] {
        let named = user == "default" ? nil : user
        let name = named ?? (setting.hasSuffix(".watch_user") ? "mastergate-watch" : "mastergate")
        let line = "ACL SETUSER \(PromptWord.text(name)) on >PASSWORD resetkeys resetchannels \(rules.joined(separator: " "))"
        return named == nil ? [line, "# then set \(setting): \(name)"] : [line]
    }
}
