import Logging
import Sentinel

/// Gives each step of a failover one line in the usual log, although every sentinel announces that step.
final class LoggedSteps {
    /// Events that only accompany another step.
    private static let details: Set<String> = [
        "+new-epoch", "+try-failover", "+vote-for-leader", "+failover-state-select-slave", "+selected-slave", "+failover-state-send-slaveof-noone",
        "+failover-state-reconf-slaves", "+slave-reconf-sent", "+slave-reconf-inprog", "+slave-reconf-done", "+config-update-from", "+slave",
        "-odown",
    ]
    private static let repetitionMilliseconds: Int = 10_000

    /// Each sentinel's ``SentinelEventLog`` limits how many steps it adds in that time.
    private var loggedAt: [String: Int] = [:]

    func level(for event: SentinelEvent, now: Int) -> Logger.Level {
        guard !Self.details.contains(event.name) else { return .debug }
        // The findings `sentinel-down` and `dead-sentinels` report this.
        let isAboutSilentPeer: Bool = ["+sdown", "-sdown"].contains(event.name) && event.details.hasPrefix("sentinel ")
        guard !isAboutSilentPeer else { return .debug }
        let isAboutSentinel: Bool = event.masterName == nil
        guard !isAboutSentinel else { return .info }
        // Each sentinel appends its own count of votes, as in "#quorum 3/2".
        let step: String = event.name + " " + event.details.prefix { $0 != "#" }
        loggedAt = loggedAt.filter { now - $0.value < Self.repetitionMilliseconds }
        guard loggedAt[step] == nil else { return .debug }
        loggedAt[step] = now
        return .info
    }
}
