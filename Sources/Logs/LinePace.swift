/// Limits how many log lines of one kind, or other events, are let through in a period. The rest are counted.
package struct LinePace {
    private let linesMax: Int
    private let milliseconds: Int
    private var startedAt = Int.min / 2
    private var lines = 0
    private var subjects: Set<String> = []
    private(set) var suppressed = 0

    /// - Parameters:
    ///   - linesMax: most lines per period.
    ///   - milliseconds: the length of a period.
    package init(linesMax: Int, milliseconds: Int) {
        self.linesMax = linesMax
        self.milliseconds = milliseconds
    }

    /// Returns whether a line may be logged now. If not, it is counted as suppressed.
    ///
    /// - Parameter subject: returns what the line says, if that should be said once in a period.
    package mutating func takes(now: Int, subject: () -> String? = { nil }) -> Bool {
        if now - startedAt >= milliseconds {
            startedAt = now
            (lines, subjects) = (0, [])
        }
        guard lines < linesMax, subject().map({ subjects.insert($0).inserted }) != false else {
            suppressed += 1
            return false
        }
        lines += 1
        return true
    }

    /// Returns the number of suppressed lines once the period is over, and resets it; nil if there are none to report.
    package mutating func suppressedToTell(now: Int) -> Int? {
        guard suppressed > 0, now - startedAt >= milliseconds else { return nil }
        return exchange(&suppressed, with: 0)
    }
}
