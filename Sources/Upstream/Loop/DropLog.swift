import Forwarding
import Logging

/// Logs how many commands a loop has dropped, and why. One line has the sum of a second, because an outage can drive off thousands of clients.
struct DropLog {
    private static let intervalMilliseconds: Int = 1000

    private var counts: [CloseReason: Int] = [:]
    private var nextLineAt: Int = .min

    mutating func add(_ count: Int, _ reason: CloseReason) { counts[reason, default: 0] += count }

    mutating func timePassed(now: Int, _ log: Logger) {
        guard !counts.isEmpty, now >= nextLineAt else { return }
        nextLineAt = now + Self.intervalMilliseconds
        flush(to: log)
    }

    mutating func flush(to log: Logger) {
        for (reason, count) in exchange(&counts, with: [:]).sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            log.warning(
                "commands were dropped, because their client is disconnected: \(reason.explanation)",
                metadata: ["commands": "\(count)", "reason": "\(reason.rawValue)"])
        }
    }
}

extension LoopContext {
    /// Counts and logs commands that were accepted from a client, and will never run.
    package func noteDropped(_ count: Int, _ reason: CloseReason) {
        guard count > 0 else { return }
        counters.droppedCommands[reason.rawValue, default: 0] += count
        drops.add(count, reason)
    }

    package func sweepDrops(now: Int) { drops.timePassed(now: now, log) }

    /// Logs the last of them, because the loop ends.
    package func flushDrops() { drops.flush(to: log) }
}
