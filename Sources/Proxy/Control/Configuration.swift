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
        fileprivate let stamps: [FileStamp?]?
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
    private var stamps: [FileStamp?]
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
        stamps = loaded.files.map { FileStamp($0) }
    }

    /// Returns whether to read again: whether any file has changed since it was last read, even if its content was refused then, or the last
    /// reading is in doubt.
    func hasChangedFiles() -> Bool { current.isInDoubt || current.files.map { FileStamp($0) } != stamps }

    /// Applies the log level of the current settings.
    func applyLogLevel() { threshold.level = Logger.Level(current.settings.log.level) }

    /// Sets the log level until the settings are read again. Returns false if `name` is not a level.
    func setLogLevel(_ name: String) -> Bool {
        guard let level = Settings.Log.Level(rawValue: name) else { return false }
        threshold.level = Logger.Level(level)
        return true
    }

    /// Reads the settings again. ``adopt(_:)`` or ``noteRefusal()`` follows.
    func read() throws(Refusal) -> Candidate {
        stamps = current.files.map { FileStamp($0) }
        let fresh: LoadedSettings
        do {
            fresh = try load(followed)
        } catch {
            throw Refusal(reasons: error.errors.map(\.description))
        }
        let change = SettingsChange(from: written, to: fresh)
        guard change.errors.isEmpty else { throw Refusal(reasons: change.errors.map(\.description)) }
        return Candidate(
            written: fresh, loaded: fresh.following(cutovers(in: fresh)), changedKeys: change.keys.map(\.path),
            stamps: fresh.files.map { FileStamp($0) })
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
}
