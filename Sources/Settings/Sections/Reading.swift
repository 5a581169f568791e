extension Settings {
    /// How far a replica may be behind its master.
    package enum Lag: Sendable, Equatable {
        case any
        case milliseconds(Int)
        case bytes(Int)

        /// Nil if the text is neither a duration nor a size within the bounds.
        init?(_ text: String) {
            if let milliseconds = Quantity.duration.parse(text) {
                guard SettingBounds.optionalWait.contains(milliseconds) else { return nil }
                self = milliseconds == 0 ? .any : .milliseconds(milliseconds)
            } else {
                guard let bytes = Quantity.size.parse(text), bytes > 0 else { return nil }
                self = .bytes(bytes)
            }
        }

        /// The text that parses to the same value.
        var text: String {
            switch self {
            case .any: "0"
            case .milliseconds(let value): Quantity.duration.text(value)
            case .bytes(let value): Quantity.size.text(value)
            }
        }
    }

    /// Which servers of a pool answer reads.
    package struct Reading: Sendable, Equatable {
        package enum Policy: String, CaseIterable, Sendable {
            case master
            case preferMaster = "prefer_master"
            case replica
            case preferReplica = "prefer_replica"
            case any
        }

        package var policy: Policy
        /// Whether a client always finds what it has written.
        package var findsOwnWrites: Bool
        /// How far a replica may be behind.
        package var lagMax: Lag
        /// Whether nobody has asked for that limit. It then refuses no read, and spares servers whose lag cannot be measured.
        package var isLagMaxDefault: Bool
        /// The zone or the address range whose replicas are preferred; empty for none.
        package var zone: String
        /// Whether a script that is called with keys uses no others.
        package var scriptsDeclareKeys: Bool

        /// Whether reads wait for nothing but go to the master until a replica has what the client has written. Where the master may not be
        /// asked, or is asked anyway, there is no choice.
        package var isConsistent: Bool { findsOwnWrites && (policy == .preferReplica || policy == .any) }
    }
}

extension SettingKey {
    package static let redisReadPolicy = SettingKey(
        "redis.read_policy", .choice(Settings.Reading.Policy.allCases.map(\.rawValue)), default: "master", isReloadable: true,
        "Which servers answer reads; see the guide Read from replicas")
    package static let redisReadOwnWrites = SettingKey(
        "redis.read_own_writes", .boolean, default: "true", isReloadable: true,
        "With prefer_replica and any: whether what was written through this instance is read at the master until the replica has it")
    package static let redisScriptsDeclareKeys = SettingKey(
        "redis.scripts_declare_keys", .boolean, default: "false", isReloadable: true,
        "Whether scripts use only the keys that they are called with; otherwise a script counts as a write to all keys, for read_own_writes and retries"
    )
    package static let redisReadMaxLag = SettingKey(
        "redis.read_max_lag", .lag, default: "10s", isReloadable: true,
        "How far behind the master a replica may be to answer reads: a time such as 5s, or bytes such as 1mb; 0 for no limit")
    package static let redisReadZone = SettingKey(
        "redis.read_zone", .text(.zone), default: "", isReloadable: true,
        "Prefer servers of this zone (Valkey's availability_zone) or in this address range, such as 10.1.0.0/16; empty for none")

    package static let redisReadKeys = [redisReadPolicy, redisReadOwnWrites, redisScriptsDeclareKeys, redisReadMaxLag, redisReadZone]
}
