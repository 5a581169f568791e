import Observability
import Synchronization

/// The last warnings and errors from the log, for the status page. Any thread may add to them.
package final class RecentProblems: Sendable {
    private static let countMax = 20
    private static let lineBytesMax = 600

    private let problems = Mutex<[Problem]>([])

    package init() {}

    /// Oldest first.
    package var all: [Problem] { problems.withLock { $0 } }

    /// - Parameter now: milliseconds since 1970.
    func add(_ text: String, now: Int) {
        let text = text.utf8.count > Self.lineBytesMax ? String(text.prefix(Self.lineBytesMax / 4)) + "…" : text
        problems.withLock { problems in
            let before = problems.firstIndex { $0.text == text }.map { problems.remove(at: $0).count } ?? 0
            if problems.count == Self.countMax { problems.removeFirst() }
            problems.append(Problem(text: text, atMilliseconds: now, count: before + 1))
        }
    }
}
