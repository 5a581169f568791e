import Migration
import Observability

/// Makes keys of the target what they are at the source. Copying one twice does no harm.
final class KeyCopier {
    private static let foreignFormatErrors = ["ERR DUMP payload version", "ERR Bad data format"]
    private static let restoreOptions = ["REPLACE", "ABSTTL"].map { Array($0.utf8) }

    private let source: Source
    private let target: Target
    private let records: RunRecords
    private let budget: PauseBudget
    /// The big keys that have changed once. Reading one stalls the source, so a second change ends the run.
    private var changedBigKeys: Set<String> = []
    var streams: KnownStreams
    /// The largest changed key since this was last reset.
    var largestChange: (name: String, bytes: Int)?
    private(set) var hasRebuiltKeys = false

    init(from source: Source, to target: Target, _ records: RunRecords, _ budget: PauseBudget, _ streams: KnownStreams) {
        self.source = source
        self.target = target
        self.records = records
        self.budget = budget
        self.streams = streams
    }

    func copy(_ keys: [Key], in database: Int) throws { try write(prepare(keys, in: database), in: database, unreported: []) }

    /// Copies keys that have changed.
    ///
    /// - Parameter unreported: streams of which only the groups may have changed.
    func update(_ keys: [Key], in database: Int, unreported: Set<Key>) throws {
        let sized = try prepare(keys, in: database)
        // The entries of a stream that nobody has written to need no second copy, however large it is.
        let large = sized.filter { unreported.contains($0.key) && $0.bytes > budget.hotKeyBytesMax }
        let quiet = try PagedStream.separate(large, in: database, source).long
        try align(quiet, in: database, unreported: unreported)
        let changed = sized.filter { key in !quiet.contains { $0.key == key.key } }
        try noteChanges(changed, in: database)
        try write(changed, in: database, unreported: unreported)
    }

    private func prepare(_ keys: [Key], in database: Int) throws -> [SizedKey] {
        let types = zip(keys, try source.types(of: keys, in: database))
        for (key, type) in types { streams.note(key, in: database, isStream: type == KeyType.stream.rawValue) }
        try records.note(keys.map { CopyLedger.Line(key: $0, in: database) })
        return try source.sizes(of: keys, in: database)
    }

    private func write(_ keys: [SizedKey], in database: Int, unreported: Set<Key>) throws {
        // The dump of a long stream is not worth another refusal.
        let (long, others) = hasRebuiltKeys ? try PagedStream.separate(keys, in: database, source) : ([], keys)
        try align(long, in: database, unreported: unreported)
        for batch in KeyBatches.forDumps(others) {
            let requests = try source.dumps(of: batch.map(\.key), in: database).map { (Self.restoration(of: $0), $0.key) }
            let replies = try target.require(requests, in: database, tolerating: Self.foreignFormatErrors)
            try rebuild(zip(batch, replies).filter { $1.errorText != nil }.map(\.0), in: database)
        }
    }

    private static func restoration(of dump: KeyDump) -> KeyCommand {
        dump.payload.map { KeyCommand("RESTORE", bytes: [Array(String(dump.expiry).utf8), $0] + restoreOptions) } ?? KeyCommand("UNLINK")
    }

    private func rebuild(_ keys: [SizedKey], in database: Int) throws {
        guard !keys.isEmpty else { return }
        hasRebuiltKeys = true
        let (long, others) = try PagedStream.separate(keys, in: database, source)
        try align(long, in: database, unreported: [])
        for batch in KeyBatches.forContents(others) {
            let requests = try zip(batch, source.contents(of: batch, in: database)).flatMap { key, contents in
                if let type = contents.unreadableType {
                    let problem = "the key \(Obstacle.name(key, in: database)) has the type \(type), which \(target.title) does not restore"
                    throw Obstacle("\(problem); give it the source's version and modules, or remove such keys")
                }
                return contents.replacement.map { ($0, key) }
            }
            try target.require(requests, in: database)
        }
    }

    private func align(_ long: [SizedKey], in database: Int, unreported: Set<Key>) throws {
        for stream in long {
            try StreamCopier(stream, in: database, from: source, to: target).align(mayEntriesDiffer: !unreported.contains(stream.key))
        }
    }

    private func noteChanges(_ keys: [SizedKey], in database: Int) throws {
        for (key, bytes) in keys {
            if bytes > largestChange?.bytes ?? 0 { largestChange = (Obstacle.name(key, in: database), bytes) }
            guard bytes > budget.hotKeyBytesMax, !changedBigKeys.insert(Obstacle.name(key, in: database)).inserted else { continue }
            throw Obstacle(
                "the key \(Obstacle.name(key, in: database)) has \(DurationText.bytes(bytes)) and keeps changing, so it cannot be copied within "
                    + "the pause; stop its writers, or allow --pause \(PauseBudget.pauseSeconds(forHotKeyOf: bytes))s")
        }
    }
}
