import AccessReview
import EventLoop
import Logging
import Logs
import Settings

/// The current settings, and how to read them again.
final class Configuration {
    /// Settings that were read again, and are not in force yet.
    struct Candidate {
        fileprivate let written: LoadedSettings
        let loaded: LoadedSettings
        let changedKeys: [String]
        /// The files as they were then; nil if none was read. A later change needs another reload.
        fileprivate let stamps: [String: FileStamp?]?
    }

    /// Why none of the new settings is applied.
    struct Refusal: Error {
        let reasons: [String]
    }

    /// The settings in force: the written ones, after the cutovers.
    private(set) var current: LoadedSettings
    private(set) var written: LoadedSettings
    private var cutovers: [Settings.PlannedMove] = []
    private let threshold: LogThreshold
    let problems: RecentProblems
    let logWriter: LogWriter
    private let load: (FollowedObjects) throws(SettingsErrors) -> LoadedSettings
    /// What Kubernetes has told last.
    var followed = FollowedObjects()
    /// The files of the last reading, as they were then. A refused reading may name other files than the settings in force.
    private var stamps: [String: FileStamp?]
    /// Why the files are not in force as they were last read; empty if they are.
    var problemsOfReload: [String] = []
    /// Those of ``current`` that the log has had.
    private var loggedWarnings: Set<String> = []
    /// Whether the settings were applied when last read again; nil before the first time.
    private(set) var isLastReadingGood: Bool?

    init(
        _ loaded: LoadedSettings, _ threshold: LogThreshold, _ problems: RecentProblems, _ logWriter: LogWriter,
        _ load: @escaping (FollowedObjects) throws(SettingsErrors) -> LoadedSettings
    ) {
        current = loaded
        written = loaded
        self.threshold = threshold
        self.problems = problems
        self.logWriter = logWriter
        self.load = load
        stamps = Self.stamps(of: loaded.files)
    }

    private static func stamps(of files: [String]) -> [String: FileStamp?] { Dictionary(files.map { ($0, FileStamp($0)) }) { first, _ in first } }

    func logNewWarnings(to log: Logger) {
        let warnings: [String] = current.warnings
        for warning in warnings where !loggedWarnings.contains(warning) {
            log.warning("\(warning)")
        }
        loggedWarnings = Set(warnings)
    }

    /// Returns whether a refused change has been taken back since the last reading.
    func isRefusalUndone() -> Bool {
        guard isLastReadingGood == false, hasChangedFiles(), let candidate = try? read() else { return false }
        return candidate.changedKeys.isEmpty
    }

    /// Returns whether to read again: whether any file has changed since it was last read, even if its content was refused then, or the last
    /// reading is in doubt.
    func hasChangedFiles() -> Bool { current.isInDoubt || stamps.contains { FileStamp($0.key) != $0.value } }

    func applyLogLevel() { threshold.level = Logger.Level(current.settings.log.level) }

    /// Sets the log level until the settings are read again. Returns false if `name` is not a level.
    func setLogLevel(_ name: String) -> Bool {
        guard let level = Settings.Log.Level(rawValue: name) else { return false }
        threshold.level = Logger.Level(level)
        return true
    }

    /// Reads the settings again. ``adopt(_:)`` or ``noteRefusal()`` follows.
    func read() throws(Refusal) -> Candidate {
        stamps = Self.stamps(of: current.files)
        let fresh: LoadedSettings
        do {
            fresh = try load(followed)
        } catch {
            stamps.merge(Self.stamps(of: error.files)) { earlier, _ in earlier }
            throw Refusal(reasons: error.errors.map(\.description))
        }
        stamps.merge(Self.stamps(of: fresh.files)) { earlier, _ in earlier }
        let change = SettingsChange(from: written, to: fresh)
        guard change.errors.isEmpty else { throw Refusal(reasons: change.errors.map(\.description)) }
        return Candidate(
            written: fresh, loaded: fresh.following(cutovers(in: fresh)), changedKeys: change.keys.map(\.path),
            stamps: Self.stamps(of: fresh.files))
    }

    func noteCutover(of move: Settings.PlannedMove) { cutovers.append(move) }

    /// Returns the settings after all cutovers so far. No file is read, because a mistake there must not keep clients from moving.
    func afterCutovers() -> Candidate {
        Candidate(written: written, loaded: written.following(cutovers(in: written)), changedKeys: ["moves_to"], stamps: nil)
    }

    private func cutovers(in loaded: LoadedSettings) -> [Settings.PlannedMove] {
        loaded.settings.plannedMoves.filter { cutovers.contains(where: $0.continues) }
    }

    func adopt(_ candidate: Candidate) {
        current = candidate.loaded
        written = candidate.written
        cutovers = cutovers(in: written)
        guard let read = candidate.stamps else { return }
        stamps = read
        isLastReadingGood = true
    }

    func noteRefusal() { isLastReadingGood = false }

    /// Applies the file of tokens by itself. Returns whether it has changed.
    func rereadTokens() -> Bool {
        let tokens = written.rereadTokens(readFile: { try BoundedFile.read($0) }, review: AccessReview.remarks)
        guard tokens != written.settings.http.gateway.tokens else { return false }
        written = written.with(tokens)
        current = current.with(tokens)
        return true
    }
}
