import Bytes

/// One answer to an operator's question. The page, its JSON, `mastergate status` and the admin port's commands all show these.
package struct ReportTable: Sendable {
    package enum Cell: Sendable, Equatable {
        case text(String?)
        /// An address, a command or a key.
        case code(String?)
        case count(Int?)
        case bytes(Int?)
        case microseconds(Int?)
        case percent(Int)
        /// Milliseconds since 1970.
        case moment(Int)

        /// The cell for people; empty if it has no value.
        package func text(now: Int) -> String {
            switch self {
            case .text(let text), .code(let text): text ?? ""
            case .count(let count): count.map(CountText.text) ?? ""
            case .bytes(let count): count.map(DurationText.bytes) ?? ""
            case .microseconds(let count): count.map { DurationText.short(microseconds: $0) } ?? ""
            case .percent(let percent): "\(percent) %"
            case .moment(let moment): DurationText.text(max(0, now - moment)) + " ago"
            }
        }
    }

    /// Its name in JSON.
    package let id: String
    package let title: String
    /// The name of each in JSON, and its heading.
    package let columns: [(id: String, head: String)]
    package let rows: [[Cell]]

    /// Returns the table as lines with aligned columns.
    ///
    /// - Parameter escape: makes a user's text harmless for a terminal.
    package func lines(now: Int, escape: (String) -> String) -> [String] {
        let all = [columns.map(\.head)] + rows.map { $0.map { escape($0.text(now: now)) } }
        return ["\(title):"] + AlignedColumns.lines(all).map { "  " + $0 }
    }
}
