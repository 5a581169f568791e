import Bytes
import Durability
import RESP
import Sentinel

/// Sections of a server's INFO. Only the fields that are asked for are read, because a busy master is surveyed often.
///
/// Source: https://redis.io/docs/latest/commands/info/
struct ServerInformation {
    struct Identity {
        let processID: String?
        /// Valkey names its availability zone.
        let zone: String?
        let isSentinel: Bool
        /// Without one, a server forgets its role at a restart.
        let hasConfigurationFile: Bool
    }

    private var text: [UInt8] = [ASCII.lineFeed]
    /// The error for a section; nil if all were given.
    private(set) var refusal: ReplyValue?

    mutating func add(_ reply: ReplyValue) { if reply.errorText != nil { refusal = reply } else { text += (reply.text ?? "").utf8 } }

    subscript(name: StaticString) -> String? {
        guard let line = start(of: name), let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: text.span, from: line) else { return nil }
        let value = line + name.utf8CodeUnitCount
        return String(decoding: text[value..<max(value, end - 1)], as: UTF8.self)
    }

    /// Returns where the first line with `prefix` begins.
    private func start(of prefix: StaticString) -> Int? {
        let span = text.span
        var line = 0
        while let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: span, from: line) {
            if span.extracting(line..<end).begins(with: prefix) { return line }
            line = end + 1
        }
        return nil
    }

    func number(_ name: StaticString) -> Int? { self[name].flatMap { Int($0) } }

    /// Needs the section `server`.
    var identity: Identity {
        let mode = self["redis_mode:"] ?? self["server_mode:"]
        // A row of zeros stands for none.
        let processID = self["run_id:"].flatMap { $0.allSatisfy { $0 == "0" } ? nil : $0 }
        return Identity(
            processID: processID, zone: self["availability_zone:"], isSentinel: mode == "sentinel", hasConfigurationFile: self["config_file:"] != "")
    }

    var replication: ReplicationReport? { ReplicationReport(String(decoding: text[(start(of: "# Replication") ?? 0)...], as: UTF8.self)) }
    var isLoading: Bool { self["loading:"] == "1" }
    var isSyncing: Bool { self["master_sync_in_progress:"] == "1" }
    /// Needs the section `server`.
    var isShuttingDown: Bool { self["shutdown_in_milliseconds:"] != nil }
    var isMaster: Bool { self["role:"] == "master" }
    var isReplica: Bool { self["role:"] == "slave" || self["role:"] == "replica" }
    var isUsableMaster: Bool { isMaster && !isLoading }
    /// Nil for a master.
    var priority: Int? { number("slave_priority:") ?? number("replica_priority:") }
    var mayBePromoted: Bool { priority != 0 }
    var majorVersion: Int { self["redis_version:"].flatMap { Int($0.prefix { $0 != "." }) } ?? 0 }
    /// Needs the section `keyspace`.
    var hasKeys: Bool { self["db"] != nil }
    /// Needs the section `keyspace`.
    var hasExpiringKeys: Bool {
        let fields = text.split { $0 == ASCII.lineFeed }.filter { $0.starts(with: "db".utf8) }.flatMap { $0.split(separator: UInt8(ascii: ",")) }
        return fields.contains { $0.starts(with: "expires=".utf8) && !$0.elementsEqual("expires=0".utf8) }
    }
    /// Clients may have written since.
    var hasStartedEmpty: Bool { !hasKeys || self["rdb_last_load_keys_loaded:"] == "0" && self["aof_enabled:"] == "0" && sample.former == nil }

    /// Whether the data have not changed since they were loaded.
    var isUntouched: Bool { self["rdb_changes_since_last_save:"] == "0" && self["rdb_saves:"] == "0" }

    var sample: ReplicationHistory.Sample {
        var sample = ReplicationHistory.Sample()
        (sample.id, sample.offset) = (self["master_replid:"] ?? "", UInt64(clamping: number("master_repl_offset:") ?? 0))
        sample.changeCount = number("rdb_changes_since_last_save:") ?? 0
        if let next = number("second_repl_offset:"), next > 0, let id = self["master_replid2:"] { sample.former = (id, UInt64(next - 1)) }
        return sample
    }
}
