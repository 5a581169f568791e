import Bytes
import RESP

/// Sections of the INFO of a server or a sentinel. Only the fields that are asked for are read, because a busy master is surveyed often.
///
/// Source: https://redis.io/docs/latest/commands/info/
package struct ServerInformation: Sendable {
    package struct Identity: Sendable {
        package let processID: String?
        /// Valkey names its availability zone.
        package let zone: String?
        package let isSentinel: Bool
        /// Without one, a server forgets its role at a restart.
        package let hasConfigurationFile: Bool
    }

    /// Each line ends with a line feed.
    private var text: [UInt8] = []
    /// The error for a section; nil if all were given.
    package private(set) var refusal: ReplyValue?

    package init() {}

    package init(_ reply: ReplyValue) { add(reply) }

    package mutating func add(_ reply: ReplyValue) {
        guard reply.errorText == nil else {
            refusal = reply
            return
        }
        text += (reply.text ?? "").utf8
        if text.last != ASCII.lineFeed { text.append(ASCII.lineFeed) }
    }

    /// - Parameter name: that of a field, with its colon.
    package subscript(name: StaticString) -> String? { line(beginningWith: name).map { string(in: $0.dropFirst(name.utf8CodeUnitCount)) } }

    package func number(_ name: StaticString) -> Int? { self[name].flatMap { Int($0) } }

    /// Returns the fields whose names begin with `prefix`, each with the rest of its name.
    func fields(beginningWith prefix: StaticString) -> [(name: String, value: String)] {
        var fields: [(name: String, value: String)] = []
        var position: Int = 0
        while let line = line(beginningWith: prefix, from: position) {
            position = line.upperBound + 1
            let rest: Range<Int> = line.dropFirst(prefix.utf8CodeUnitCount)
            guard let colon = text[rest].firstIndex(of: UInt8(ascii: ":")) else { continue }
            fields.append((string(in: rest.lowerBound..<colon), string(in: colon + 1..<rest.upperBound)))
        }
        return fields
    }

    private func line(beginningWith prefix: StaticString, from position: Int = 0) -> Range<Int>? {
        let span: Span<UInt8> = text.span
        var start: Int = position
        while let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: span, from: start) {
            if span.extracting(start..<end).begins(with: prefix) { return start..<end }
            start = end + 1
        }
        return nil
    }

    private func string(in range: Range<Int>) -> String {
        String(decoding: text[range].last == ASCII.carriageReturn ? text[range].dropLast() : text[range], as: UTF8.self)
    }

    // MARK: The section `server`

    package var identity: Identity {
        let mode: String? = self["redis_mode:"] ?? self["server_mode:"]
        // A row of zeros stands for none.
        let processID: String? = self["run_id:"].flatMap { $0.allSatisfy { $0 == "0" } ? nil : $0 }
        return Identity(
            processID: processID, zone: self["availability_zone:"], isSentinel: mode == "sentinel", hasConfigurationFile: self["config_file:"] != "")
    }

    package var majorVersion: Int { self["redis_version:"].flatMap { Int($0.prefix { $0 != "." }) } ?? 0 }
    package var isShuttingDown: Bool { self["shutdown_in_milliseconds:"] != nil }

    // MARK: The section `sentinel`

    /// Nil if the sentinel does not tell.
    package var isInTilt: Bool? { self["sentinel_tilt:"].map { $0 != "0" } }

    // MARK: The sections `replication` and `persistence`

    /// Nil if the server tells no role.
    package var replication: ReplicationReport? {
        var section: ServerInformation = ServerInformation()
        section.text = Array(text[(line(beginningWith: "# Replication")?.lowerBound ?? 0)...])
        return ReplicationReport(section)
    }

    package var isLoading: Bool { self["loading:"] == "1" }
    package var isSyncing: Bool { self["master_sync_in_progress:"] == "1" }
    package var isMaster: Bool { self["role:"] == "master" }
    package var isReplica: Bool { self["role:"] == "slave" || self["role:"] == "replica" }
    package var isUsableMaster: Bool { isMaster && !isLoading }
    /// Nil for a master.
    package var priority: Int? { number("slave_priority:") ?? number("replica_priority:") }
    package var mayBePromoted: Bool { priority != 0 }
    /// Whether the data have not changed since they were loaded.
    package var isUntouched: Bool { self["rdb_changes_since_last_save:"] == "0" && self["rdb_saves:"] == "0" }

    /// The replicas of a master, also those that are still copying it.
    package var attachedReplicas: [AttachedReplica] {
        let numbered = (fields(beginningWith: "slave") + fields(beginningWith: "replica")).filter { $0.name.last?.isNumber == true }
        return numbered.prefix(AttachedReplica.countMax).map { AttachedReplica($0.value) }
    }

    /// Returns whether a master's `offset` can be believed. A server that keeps none may tell 0, so that counts only beside an empty backlog.
    package func isCredible(offset: UInt64) -> Bool { offset > 0 || number("repl_backlog_histlen:") == 0 }

    // MARK: The section `keyspace`

    package var hasKeys: Bool { self["db"] != nil }
    package var hasExpiringKeys: Bool { fields(beginningWith: "db").contains { Attributes($0.value)["expires"] ?? "0" != "0" } }

    /// By database; empty databases are left out.
    package var keyCounts: [Int: Int] {
        var counts: [Int: Int] = [:]
        for (name, value) in fields(beginningWith: "db") {
            if let database = Int(name) { counts[database] = Attributes(value).number("keys") }
        }
        return counts
    }

    // MARK: The section `commandstats`

    /// The commands that have run since the server's start, with subcommands as in `xgroup|create`.
    package var usedCommands: [String] { fields(beginningWith: "cmdstat_").filter { Attributes($0.value)["calls"] != "0" }.map(\.name).sorted() }

    /// Returns a value that changes whenever one of `commands` runs.
    package func statistics(of commands: [String]) -> [String] {
        let all: [(name: String, value: String)] = fields(beginningWith: "cmdstat_")
        return commands.map { command in all.first { $0.name == command }?.value ?? "" }
    }
}
