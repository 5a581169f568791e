/// A case in which a judge accepts what its rule forbids, because the manual or a module's guide says so.
///
/// These are all of them, for the storms and the twins. A new one gets a commit of its own, with the reason.
enum Exception: CaseIterable {
    // Replies and data
    case oldRead, readLostTwice, suspectedRead, runAtFormerMaster, uncheckedMaster, halfClose, stalledThread, masterTakenBack
    case readAfterHold, readBeforeWrite, lateSubscriber, subscriberAtSameMaster, behindOverdue, beyondClientMemory, errorAfterLeaving
    // Confirmed writes that are lost
    case noSurvivor, forgottenOffset, unwatchedMaster, noOffsets
    // The watch
    case holdAfterAbort, holdAfterHello, holdAcrossReload
    // Groups that an operator must repair
    case forcedFailover, resetSentinel, unlistedServer
    // The twins
    case masterBackInElection, formerMasterReturns, unattendedChange, pauseOutlastsInstance, rescueWithoutRoleFiles, hiddenReplicaInRescue

    /// The page of the manual or of a module's guide, and its words.
    var source: (page: String, sentence: String) {
        switch self {
        case .oldRead, .readLostTwice:
            ("RareDifferences", "A read gets `-UNKNOWN` instead of a retry if it is older than the hold, or if its second connection is lost too.")
        case .readAfterHold: ("Failover", "After the hold, commands fail at once until a master is back.")
        case .readBeforeWrite: ("RareDifferences", "A read also gets `-UNKNOWN` if a later command of its client may have run and changed its keys.")
        case .behindOverdue: ("Failover", "| is still waiting when the hold ends | `-NOMASTER …`: the command did not run |")
        case .beyondClientMemory:
            ("RareDifferences", "Commands in flight beyond that limit are not sent again: those that have not run get `-NOMASTER`.")
        case .lateSubscriber: ("RareDifferences", "Commands wait for the subscribers for at most 10 s, or for 2 s without progress")
        case .subscriberAtSameMaster:
            ("Failover", "If a subscriber's connection to Redis ends and the same process is still the master, the subscriber is disconnected")
        case .suspectedRead: ("RareDifferences", "The same applies if it was the only command running, because it may have crashed the server.")
        case .runAtFormerMaster: ("ConfirmedWrites", "Nothing runs twice in the data that survive.")
        case .masterTakenBack: ("ConfirmingWrites", "A write in flight is judged by the data of the next master.")
        case .noSurvivor: ("ConfirmedWrites", "No server in reach has the write.")
        case .forgottenOffset: ("ConfirmedWrites", "The only server with the write has restarted from its append-only file,")
        case .unwatchedMaster: ("ConfirmedWrites", "A stale master while no instance runs or reaches it.")
        case .noOffsets: ("ConfirmedWrites", "cannot confirm writes.")
        case .uncheckedMaster: ("ConfirmedWrites", "With `failover.empty_master: serve`, no master is checked.")
        case .halfClose: ("RareDifferences", "A client may close its sending side and still read its replies.")
        case .errorAfterLeaving:
            ("RareDifferences", "gets `-NOMASTER` or 503 for each dropped command, and `-UNKNOWN` for each that was in flight.")
        case .stalledThread:
            ("RareDifferences", "For a client that waits while its thread stalls, the hold counts on, even if other threads serve again.")
        case .holdAfterAbort: ("FollowingTheMaster", "When a promotion is aborted, the next announcement begins a new hold.")
        case .holdAfterHello: ("FollowingTheMaster", "When the hold for a hello has run out, the next such hello can begin another at once.")
        case .holdAcrossReload: ("FollowingTheMaster", "After a reload with other seeds, a hold lasts until the new watch has found the master")
        case .forcedFailover: ("FollowingTheMaster", "`SENTINEL FAILOVER` skips the vote, so that two servers may have the same epoch.")
        case .resetSentinel: ("Troubleshooting", "a sentinel names another master than the majority, or has forgotten the last failover")
        case .unlistedServer: ("LeadingAFailover", "moves that master's replicas, if the sentinels list them")
        case .masterBackInElection: ("LeadingAFailover", "A master that is back during the election stays, and its clients wait for about a second.")
        case .formerMasterReturns: ("LeadingAFailover", "A former master that returns takes writes until an instance notices it, for up to 0.3 s.")
        case .unattendedChange: ("LeadingAFailover", "If no instance with the setting has seen the change and still runs, the sentinels finish it.")
        case .pauseOutlastsInstance:
            ("LeadingAFailover", "If an instance dies during `mastergate failover`, the master takes no writes until its pause ends.")
        case .rescueWithoutRoleFiles: ("LeadingAFailover", "a restart of all servers leaves no master for `down-after-milliseconds` plus 20 s.")
        case .hiddenReplicaInRescue: ("ConfirmingWrites", "Clients that bypass Mastergate also wait during a replacement")
        }
    }

    /// For how many milliseconds more than in the twin a client may wait, and may lose its writes.
    var margin: (wait: Int, loss: Int) {
        switch self {
        case .masterBackInElection: (1500, 0)
        case .formerMasterReturns: (0, 300)
        case .unattendedChange: (IncidentRun.failoverTimeoutMilliseconds, 10_000)
        case .pauseOutlastsInstance: (6000, 0)
        case .rescueWithoutRoleFiles: (IncidentRun.downAfterMilliseconds + 20_000, 0)
        case .hiddenReplicaInRescue: (IncidentRun.downAfterMilliseconds, 0)
        default: (0, 0)
        }
    }
}
