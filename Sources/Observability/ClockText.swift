/// The time of day of a moment in milliseconds since 1970. It is in UTC, as in the log.
package enum ClockText {
    static func text(_ moment: Int) -> String {
        let seconds = max(0, moment) / 1000
        let fields: [Int] = [seconds / 3600 % 24, seconds / 60 % 60, seconds % 60]
        return fields.map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":") + " UTC"
    }

    /// Adds the age, which tells the day.
    package static func text(_ moment: Int, now: Int) -> String { "\(text(moment)), \(DurationText.text(now - moment)) ago" }
}
