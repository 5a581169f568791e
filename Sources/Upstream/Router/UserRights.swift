import Forwarding
import RESP

/// What Redis has said about its users' rights to the commands that the proxy answers itself.
///
/// Libraries send several of those commands in one write when they connect, and a round trip for each would be more than on a direct
/// connection. So a permission is remembered, and renewed while it is used.
public final class UserRights {
    public enum Verdict {
        case permitted
        /// With the text of Redis's error.
        case forbidden(String)
        /// The clients that wait at the pool are notified once it is known.
        case unknown
    }

    private struct Subject: Hashable {
        let identity: Int
        let question: RightsQuestion
    }

    /// Times are in monotonic milliseconds.
    private struct Entry {
        var verdict = Verdict.unknown
        var renewsAt = 0
        var expiresAt = 0
        var asking: MasterQuestion?
    }

    private static let freshMilliseconds = 1000
    private static let permissionMilliseconds = 60_000
    /// At this number, what is known is forgotten.
    private static let entriesMax = 16384

    private unowned let group: ServerGroup
    private var entries: [Subject: Entry] = [:]

    init(_ group: ServerGroup) { self.group = group }

    private var now: Int { group.context.loop.nowMilliseconds }

    public func verdict(on question: RightsQuestion, as identity: Int) -> Verdict {
        if question.isAboutLibrary, !group.servers.contains(where: \.greetings.showsLibraries) { return .permitted }
        let subject = Subject(identity: identity, question: group.map.hasStandaloneRoutes ? question.inFirstDatabase : question)
        if now >= entries[subject]?.renewsAt ?? 0 { ask(subject) }
        if let entry = entries[subject], now < entry.expiresAt { return entry.verdict }
        // Only SELECT leads to data. The others must not wait for a master that the client may never use.
        let isAbsent = group.spokesman.map { !$0.isAnswering || $0.pace.isLate } ?? true
        return isAbsent && question.database == 0 ? .permitted : .unknown
    }

    private func ask(_ subject: Subject) {
        if entries[subject]?.asking == nil {
            if entries.count >= Self.entriesMax {
                entries = [:]
                group.pool.waiters.wakeLater()
            }
            let state = SessionState(identity: subject.identity, database: subject.question.database)
            let question = MasterQuestion(subject.question.words.map { Array($0.utf8) }, to: group, as: state) { [unowned self] in
                takeAnswer(about: subject)
                group.pool.waiters.wakeLater()
            }
            question.isGrantedByAnyPool = true
            entries[subject, default: Entry()].asking = question
        }
        takeAnswer(about: subject)
    }

    private func takeAnswer(about subject: Subject) {
        guard let question = entries[subject]?.asking, let answer = question.poll() else { return }
        var entry = Entry(verdict: .permitted, renewsAt: now + Self.freshMilliseconds, expiresAt: now + Self.permissionMilliseconds)
        if case .error(let text) = answer {
            entry.expiresAt = entry.renewsAt
            if text.hasPrefix("NOPERM") { entry.verdict = .forbidden(text) }
        }
        entries[subject] = entry
    }
}
