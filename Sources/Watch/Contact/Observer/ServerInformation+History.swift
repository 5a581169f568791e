import Durability
import Leadership
import Servers

/// Where a server stands in the stream of writes.
extension ServerInformation {
    var sample: ReplicationHistory.Sample {
        var sample: ReplicationHistory.Sample = ReplicationHistory.Sample()
        sample.id = self["master_replid:"] ?? ""
        sample.offset = UInt64(clamping: number("master_repl_offset:") ?? 0)
        sample.changeCount = number("rdb_changes_since_last_save:") ?? 0
        if let next = number("second_repl_offset:"), next > 0, let id = self["master_replid2:"] { sample.former = (id, UInt64(next - 1)) }
        return sample
    }

    /// That of a master; nil if it tells none.
    var position: StreamPosition? {
        guard let historyID = self["master_replid:"], let offset = self["master_repl_offset:"].flatMap({ UInt64($0) }) else { return nil }
        return isCredible(offset: offset) ? StreamPosition(historyID: historyID, offset: offset) : nil
    }

    /// Clients may have written since.
    var hasStartedEmpty: Bool { !hasKeys || self["rdb_last_load_keys_loaded:"] == "0" && self["aof_enabled:"] == "0" && sample.former == nil }

    package var streamOffset: UInt64 { sample.offset }
}
