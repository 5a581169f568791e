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

    func add(_ other: ExceptionCounts) { counts.merge(other.counts, uniquingKeysWith: +) }
}
