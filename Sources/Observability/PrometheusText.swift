import Bytes

/// Builds a page in the Prometheus text format.
package struct PrometheusText {
    package enum Kind: String, Sendable { case counter, gauge, histogram }

    package private(set) var text = ""

    package init() {}

    /// Starts a metric with its help text and type. Add its samples with ``sample(_:labels:_:)``.
    package mutating func metric(_ name: String, _ kind: Kind, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    package mutating func sample(_ name: String, labels: [(String, String)] = [], _ value: Int) {
        text += name + Self.text(labels) + " \(value)\n"
    }

    /// Adds a duration, converted from microseconds to seconds.
    package mutating func sample(_ name: String, labels: [(String, String)] = [], seconds microseconds: Int) {
        text += name + Self.text(labels) + " \(Self.seconds(microseconds))\n"
    }

    /// Adds a complete histogram of durations, in seconds.
    package mutating func histogram(_ name: String, _ help: String, _ counts: DurationCounts) { histogram(name, help, [([], counts)]) }

    /// Adds a histogram with one series for each set of labels.
    package mutating func histogram(_ name: String, _ help: String, _ series: [(labels: [(String, String)], counts: DurationCounts)]) {
        metric(name, .histogram, help)
        for (labels, counts) in series { append(name, labels, counts) }
    }

    private mutating func append(_ name: String, _ labels: [(String, String)], _ counts: DurationCounts) {
        var sum = 0
        for (index, count) in counts.buckets.enumerated() {
            sum += count
            let bound = index < DurationCounts.boundsMicroseconds.count ? Self.seconds(DurationCounts.boundsMicroseconds[index]) : "+Inf"
            sample("\(name)_bucket", labels: labels + [("le", bound)], sum)
        }
        sample("\(name)_sum", labels: labels, seconds: counts.sumMicroseconds)
        sample("\(name)_count", labels: labels, counts.count)
    }

    /// Returns microseconds as seconds, without trailing zeros.
    private static func seconds(_ microseconds: Int) -> String {
        var fraction = String(microseconds % 1_000_000)
        fraction = String(repeating: "0", count: 6 - fraction.utf8.count) + fraction
        while fraction.hasSuffix("0") { fraction.removeLast() }
        return "\(microseconds / 1_000_000)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }

    private static func text(_ labels: [(String, String)]) -> String {
        labels.isEmpty ? "" : "{" + labels.map { "\($0.0)=\"\(escaped($0.1))\"" }.joined(separator: ",") + "}"
    }

    /// The format has three escapes. Other control characters are spelled out first, and their backslash is then escaped like any other.
    private static func escaped(_ value: String) -> String {
        VisibleText.escaped(value, keepingLines: true).escaped { character in
            switch character {
            case "\\": "\\\\"
            case "\"": "\\\""
            case "\n": "\\n"
            case "\r": "\\\\u000D"
            default: nil
            }
        }
    }
}
