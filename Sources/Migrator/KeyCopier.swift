import Migration
import Observability

/// Makes keys of the target what they are at the source. Each is copied whole, so copying it twice does no harm.
final class KeyCopier {
    private static let foreignFormatErrors = ["ERR DUMP payload version", "ERR Bad data format"]
    private static let restoreOptions = ["REPLACE", "ABSTTL"].map { Array($0.utf8) }

    private let source: Source
    private let target: Target
    private let budget: PauseBudget
    /// The big keys that have changed once. Reading one stalls the source, so a second change ends the run.
    private var changedBigKeys: Set<String> = []
    var streams: KnownStreams
    /// The largest changed key since this was last reset.
    var largestChange: (name: String, bytes: Int)?
    private(set) var hasRebuiltKeys = false

    init(from source: Source, to target: Target, _ budget: PauseBudget, _ streams: KnownStreams) {
        self.source = source
        self.target = target
        self.budget = budget
        self.streams = streams
    }

    func copy(_ keys: [Key], in database: Int, haveChanged: Bool) throws {
        for (key, type) in zip(keys, try source.types(of: keys, in: database)) { streams.note(key, in: database, isStream: type == .stream) }
        let plan = try KeyBatches(keys, in: database, source)
        if haveChanged { try noteChanges(plan, in: database) }
        for batch in plan.batches {
            let requests = try source.dumps(of: batch, in: database).map { (Self.restoration(of: $0), $0.key) }
            let replies = try target.require(requests, in: database, tolerating: Self.foreignFormatErrors)
            try rebuild(zip(batch, replies).filter { $1.errorText != nil }.map(\.0), in: database)
        }
    }

    private static func restoration(of dump: KeyDump) -> KeyCommand {
        dump.payload.map { KeyCommand("RESTORE", bytes: [Array(String(dump.expiry).utf8), $0] + restoreOptions) } ?? KeyCommand("UNLINK")
    }

    private func rebuild(_ keys: [Key], in database: Int) throws {
        guard !keys.isEmpty else { return }
        hasRebuiltKeys = true
        let requests = zip(keys, try source.contents(of: keys, in: database)).flatMap { key, contents in contents.replacement.map { ($0, key) } }
        try target.require(requests, in: database)
    }

    private func noteChanges(_ plan: KeyBatches, in database: Int) throws {
        for (key, bytes) in plan.sizes {
            if bytes > largestChange?.bytes ?? 0 { largestChange = (Obstacle.name(key, in: database), bytes) }
            guard bytes > budget.hotKeyBytesMax, !changedBigKeys.insert(Obstacle.name(key, in: database)).inserted else { continue }
            throw Obstacle(
                "the key \(Obstacle.name(key, in: database)) has \(DurationText.bytes(bytes)) and keeps changing, so it cannot be copied within "
                    + "the pause; stop its writers, or allow --pause \(PauseBudget.pauseSeconds(forHotKeyOf: bytes))s")
        }
    }
}
