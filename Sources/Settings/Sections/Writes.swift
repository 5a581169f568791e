extension Settings {
    /// What is done so that no acknowledged write is lost.
    package struct Writes: Sendable, Equatable {
        /// Whether the reply to a write waits until every replica in sync has it.
        package var areConfirmed: Bool
        package var refusesWithoutReplica: Bool
        /// Whether the reply to a read waits as well.
        package var holdsReads: Bool
        /// What `failover.empty_master` is set to; nil if it is not set.
        fileprivate var choosesReplacement: Bool?
        /// Whether the replication offset is sampled, so that a failover can say what it has lost.
        package var reportsLosses: Bool

        init(_ values: ResolvedSettings) {
            (areConfirmed, refusesWithoutReplica) = (values[.writesConfirm].text == "replicas", values[.writesWithoutReplica].text == "refuse")
            holdsReads = values[.writesHoldReads].boolean
            choosesReplacement = values.isSet(.failoverEmptyMaster) ? values[.failoverEmptyMaster].text == "replace" : nil
            reportsLosses = values[.writesReportLosses].boolean
        }

        /// Returns the same with those of the `values` for which `isOwn` is true.
        func overridden(by values: ResolvedSettings, isOwn: (SettingKey) -> Bool) -> Writes {
            var (writes, own) = (self, Writes(values))
            if isOwn(.writesConfirm) { writes.areConfirmed = own.areConfirmed }
            if isOwn(.writesWithoutReplica) { writes.refusesWithoutReplica = own.refusesWithoutReplica }
            if isOwn(.writesHoldReads) { writes.holdsReads = own.holdsReads }
            if isOwn(.failoverEmptyMaster) { writes.choosesReplacement = own.choosesReplacement }
            if isOwn(.writesReportLosses) { writes.reportsLosses = own.reportsLosses }
            return writes
        }
    }

    /// Settings about writes that have no effect where they stand.
    var writeWarnings: [String] {
        pools.filter(\.routes.isEmpty).flatMap { pool in
            let writes = pool.redis.writes
            let isFixed = if case .fixed = pool.source { true } else { false }
            let faults = [
                (writes.holdsReads && !writes.areConfirmed, "writes.hold_reads has no effect without writes.confirm: replicas"),
                (!writes.refusesWithoutReplica && !writes.areConfirmed, "writes.without_replica has no effect without writes.confirm: replicas"),
                (
                    writes.holdsReads && pool.redis.reading.policy != .master,
                    "writes.hold_reads does not hold what replicas answer (redis.read_policy)"
                ),
                (writes.choosesReplacement == true && isFixed, "failover.empty_master: replace has no effect without sentinels or a cluster"),
                (pool.redis.leadsFailovers && isFixed, "failover.leader: mastergate has no effect without sentinels or a cluster"),
            ]
            return faults.filter(\.0).map { "pool \(pool.name): \($0.1)" }
        }
    }
}

extension Settings.Redis {
    /// Whether a master is replaced that lacks writes which another server has.
    package var replacesEmptyMaster: Bool { writes.choosesReplacement ?? true }

    /// Whether that is a promise, which is worth an outage or a warning. Otherwise it is a precaution.
    package var insistsOnReplacement: Bool { writes.choosesReplacement ?? writes.areConfirmed }
}

extension SettingKey {
    package static let writesConfirm = SettingKey(
        "writes.confirm", .choice(["none", "replicas"]), default: "none", isReloadable: true,
        "With replicas, the reply to a write is held until every replica in sync has it, so that it survives a failover")
    package static let writesWithoutReplica = SettingKey(
        "writes.without_replica", .choice(["refuse", "accept"]), default: "refuse", isReloadable: true,
        "What happens to confirmed writes while no replica is in sync: refuse them after failover.hold, or accept them unprotected")
    package static let writesHoldReads = SettingKey(
        "writes.hold_reads", .boolean, default: "false", isReloadable: true,
        "Whether reads wait for the replicas too, so that nobody sees a write that may still be undone")
    package static let writesReportLosses = SettingKey(
        "writes.report_losses", .boolean, default: "true", isReloadable: true,
        "Whether writes that a failover has lost are reported; false saves the master a ROLE behind writes and up to 8 INFO a second")
    package static let failoverEmptyMaster = SettingKey(
        "failover.empty_master", .choice(["serve", "replace"]), default: "replace", isReloadable: true,
        "Whether a master that is back without its data is replaced by a replica that has them, or served")

    static let writeKeys = [failoverEmptyMaster, writesConfirm, writesWithoutReplica, writesHoldReads, writesReportLosses]
}
