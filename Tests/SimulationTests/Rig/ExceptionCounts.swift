import Testing

/// How often each ``Exception`` was needed. A high count shows an exception that hides its rule.
final class ExceptionCounts: CustomStringConvertible {
    private var counts: [Exception: Int] = [:]

    var description: String {
        Exception.allCases.compactMap { exception in counts[exception].map { "\(exception) \($0)" } }.joined(separator: ", ")
    }

    func grant(_ exception: Exception) { counts[exception, default: 0] += 1 }

    /// Counts the exception if it applies, and returns whether it does.
    func grant(_ exception: Exception, if applies: Bool) -> Bool {
        if applies {
            grant(exception)
        }
        return applies
    }

    /// Prints the counts. With the fixed seeds, none may be higher than recorded; raising a record takes a commit of its own, with the reason.
    func check(in runs: String, recorded: [Exception: Int], sourceLocation: SourceLocation = #_sourceLocation) {
        print("exceptions in \(runs): \(self)")
        guard Seeds.areFixed else { return }
        for (exception, count) in counts where count > recorded[exception, default: 0] {
            Issue.record(
                "\(runs) need the exception \(exception) \(count) times, and the record is \(recorded[exception, default: 0])",
                sourceLocation: sourceLocation)
        }
    }

    func add(_ other: ExceptionCounts) { counts.merge(other.counts, uniquingKeysWith: +) }
}
