/// The pool or service that a setting belongs to.
package struct SettingScope: Hashable, Sendable {
    /// The sections of a configuration file with named entries.
    package enum Kind: String, CaseIterable, Sendable {
        case pools, services

        var noun: String { self == .pools ? "pool" : "service" }

        /// The settings that an entry may have, by their path below its name, each with the global setting that it replaces.
        var keys: [(path: String, base: SettingKey)] { self == .pools ? Self.poolKeys : Self.serviceKeys }

        private static let poolKeys: [(path: String, base: SettingKey)] =
            [
                ("servers", .upstream), ("cluster", .cluster), ("sentinel.master_name", .sentinelMasterNames), ("hosts", .hosts),
                ("moves_to", .movesTo),
            ]
            + SettingKey.sentinelKeys.filter { $0.path != SettingKey.sentinelMasterNames.path }.map { ($0.path, $0) }
            + SettingKey.redisKeys.filter { key in !commonKeys.contains { $0.path == key.path } }.map {
                (String($0.path.dropFirst("redis.".count)), $0)
            }
            + (SettingKey.cacheKeyList + SettingKey.writeKeys + [SettingKey.failoverLeader]).map { ($0.path, $0) }

        /// Settings that apply to all links of a loop together.
        private static let commonKeys: [SettingKey] = [.redisLinkBuffer, .redisDedicatedLinksMax, .redisCheckLinks]

        private static let serviceKeys: [(path: String, base: SettingKey)] =
            [("routes", .routes), ("faults", .faults), ("read_policy", .redisReadPolicy), ("hosts", .hosts)]
            + [("cross_slot_transactions", SettingKey.redisCrossSlotTransactions)]
            + [SettingKey.clientUser, .clientPassword, .clientPasswords].map { ($0.path, $0) }
            + (SettingKey.cacheKeyList + SettingKey.writeKeys).map { ($0.path, $0) }
    }

    let kind: Kind
    let name: String
    /// The path of the global setting that it replaces.
    let base: String
}

extension SettingKey {
    /// Returns the setting at `path` of one pool or service; nil if there is none.
    static func named(_ path: String, of kind: SettingScope.Kind, _ name: String) -> SettingKey? {
        guard let base = kind.keys.first(where: { $0.path == path })?.base else { return nil }
        return SettingKey(base, path: "\(kind.rawValue).\(name).\(path)", scope: SettingScope(kind: kind, name: name, base: base.path))
    }
}
