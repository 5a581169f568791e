/// Durations and sizes as text for people.
package enum DurationText {
    /// Returns the one or two largest units of `milliseconds`.
    package static func text(_ milliseconds: Int) -> String {
        let seconds = max(0, milliseconds) / 1000
        return switch seconds {
        case ..<60: "\(seconds) s"
        case ..<3600: "\(seconds / 60) min \(seconds % 60) s"
        case ..<86_400: "\(seconds / 3600) h \(seconds % 3600 / 60) min"
        default: "\(seconds / 86_400) d \(seconds % 86_400 / 3600) h"
        }
    }

    /// Returns a duration in a unit that keeps the number short.
    package static func short(microseconds: Int) -> String {
        switch microseconds {
        case ..<1000: "\(microseconds) µs"
        case ..<1_000_000: "\(microseconds / 1000) ms"
        case ..<60_000_000: "\(decimal(tenths: microseconds / 100_000)) s"
        default: text(microseconds / 1000)
        }
    }

    package static func short(milliseconds: Int) -> String {
        milliseconds < 1000 ? "\(milliseconds) ms" : short(microseconds: min(milliseconds, .max / 1000) * 1000)
    }

    /// Returns a size in a unit that keeps the number short.
    package static func bytes(_ count: Int) -> String {
        let units = [(name: "TB", shift: 40), (name: "GB", shift: 30), (name: "MB", shift: 20), (name: "KB", shift: 10)]
        guard let unit = units.first(where: { count >> $0.shift > 0 }) else { return "\(count) B" }
        let whole = count >> unit.shift
        return "\(whole < 10 ? decimal(tenths: (count * 10) >> unit.shift) : String(whole)) \(unit.name)"
    }

    private static func decimal(tenths: Int) -> String { tenths % 10 == 0 ? "\(tenths / 10)" : "\(tenths / 10).\(tenths % 10)" }
}
