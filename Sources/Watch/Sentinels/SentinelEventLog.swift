import Bytes
import Logging
import Logs
import Sentinel

/// Logs the events of one sentinel. Repeated events are logged as a count, so that no sentinel can fill the log.
struct SentinelEventLog {
    /// Most different events that are tracked. All others are counted together.
    private static let textsMax = 32
    private static let linesPerSecond = 20
    private static let repetitionMilliseconds = 10_000

    private let log: Logger
    private let address: Endpoint
    private let steps: LoggedSteps
    private var seen: [SentinelEvent: (loggedAt: Int, repeated: Int, level: Logger.Level)] = [:]
    private var pace = LinePace(linesMax: linesPerSecond, milliseconds: 1000)
    /// Number of events that were neither logged nor tracked.
    private var untracked = 0
    private var untrackedLoggedAt = Int.min / 2

    init(_ log: Logger, _ address: Endpoint, _ steps: LoggedSteps) {
        self.log = log
        self.address = address
        self.steps = steps
    }

    mutating func received(_ event: SentinelEvent, now: Int) {
        if seen[event] != nil {
            seen[event]?.repeated += 1
            return
        }
        guard seen.count < Self.textsMax, pace.takes(now: now) else {
            untracked += 1
            return
        }
        let level: Logger.Level = steps.level(for: event, now: now)
        seen[event] = (now, 0, level)
        log.log(level: level, "sentinel event", metadata: ["sentinel": "\(address)", "said": "\(event.name)", "details": "\(event.details)"])
    }

    /// Counts an event that was not handled because there were too many.
    mutating func dropped() { untracked += 1 }

    /// Logs the counts of repeated events.
    mutating func timePassed(now: Int) {
        for (event, entry) in seen where now - entry.loggedAt >= Self.repetitionMilliseconds {
            seen[event] = nil
            guard entry.repeated > 0 else { continue }
            log.log(
                level: entry.level, "sentinel event, repeated",
                metadata: ["sentinel": "\(address)", "said": "\(event.name)", "details": "\(event.details)", "times": "\(entry.repeated)"])
        }
        guard untracked > 0, now - untrackedLoggedAt >= Self.repetitionMilliseconds else { return }
        log.warning("a sentinel sends more events than are logged", metadata: ["sentinel": "\(address)", "events": "\(untracked)"])
        untracked = 0
        untrackedLoggedAt = now
    }
}
