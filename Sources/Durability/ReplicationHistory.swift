/// What a master has written, by its replication stream: enough to tell whether the next one continues it.
///
/// The stream also has the sentinels' greetings and the master's pings, which go on until the end. So only those parts count in which the
/// data have changed.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/replication/#replication-id-explained
public struct ReplicationHistory: Sendable {
    /// What a master says of itself.
    public struct Sample: Sendable {
        public var id = ""
        public var offset: UInt64 = 0
        /// The stream that it has followed before, and how much of it it has; nil for none.
        public var former: (id: String, offset: UInt64)?
        /// A number that rises with each change of the data, and falls when they are saved.
        public var changeCount = 0
        /// Whether it has started without data. Nil if it is the process that gave the last sample.
        public var hasStartedEmpty: Bool?
        public var hasKeys = false

        public init() {}
    }

    public enum Verdict: Sendable, Equatable {
        case continues
        /// With the bytes of the stream that are missing at least, and the time of the first write among them in milliseconds since 1970.
        case lost(bytes: UInt64, since: Int)
        /// It has started again with data from its append-only file, which keeps no offset.
        case unknown
    }

    /// A part of the stream with writes.
    private struct Writes {
        let start: UInt64
        let end: UInt64
        /// In milliseconds since 1970.
        let since: Int
    }

    /// More than the greetings and pings between two samples, in bytes.
    private static let chatterBytesMax: UInt64 = 2048
    private static let partsMax = 512
    private static let ancestorsMax = 16

    public private(set) var id: String?
    private var last = (offset: UInt64(0), changeCount: 0, at: 0)
    private var parts: [Writes] = []
    /// How many of the last parts have come since the last sample. They may be of a later stream of the same process.
    private var unsampledCount = 0
    /// The streams that this one continues, oldest first, and how far. An old snapshot, or a replica that was cut off, has one of these.
    private var ancestors: [(id: String, offset: UInt64)] = []
    /// When the master was first known to have data, in milliseconds since 1970.
    private var filledSince: Int?

    public init() {}

    /// Whether the master has an offset, which it has not before its first replica comes.
    public var hasStream: Bool { last.offset > 0 }

    /// Returns what the master of `sample` has of the writes so far.
    public func verdict(on sample: Sample) -> Verdict {
        guard id != nil, sample.id != id else { return .continues }
        if let (formerID, shared) = lineage(of: sample).last {
            let lost = parts.dropLast(sample.hasStartedEmpty == nil ? unsampledCount : 0).filter { $0.end > shared }
            if lost.contains(where: { $0.start >= shared || $0.end - shared > Self.chatterBytesMax }) {
                return .lost(bytes: (lost.map(\.end).max() ?? shared) - shared, since: lost.map(\.since).min() ?? 0)
            }
            if formerID == id || ancestors.contains(where: { $0.id == formerID }) { return .continues }
        }
        // A master takes another id when its first replica comes.
        guard let hasStartedEmpty = sample.hasStartedEmpty, let filledSince else { return .continues }
        return hasStartedEmpty ? .lost(bytes: parts.reduce(last.offset) { max($0, $1.end) }, since: filledSince) : .unknown
    }

    /// Returns whether the process of the last sample has been a replica since, if `sample` is of it too.
    public func wasInterrupted(before sample: Sample) -> Bool { id != nil && sample.id != id && sample.former != nil }

    /// Returns the streams that the master of `sample` continues. It has nothing of the present one after the last offset: offsets go on from
    /// stream to stream, so that holds for an unknown one too.
    private func lineage(of sample: Sample) -> [(id: String, offset: UInt64)] {
        // A former master that has not been made a replica goes on with its own stream.
        if let index = ancestors.firstIndex(where: { $0.id == sample.id }) { return Array(ancestors[...index]) }
        guard let former = sample.former else { return [] }
        if former.id == id { return ancestors.suffix(Self.ancestorsMax - 1) + [former] }
        guard let index = ancestors.firstIndex(where: { $0.id == former.id }) else { return [former] }
        return ancestors[..<index] + [(former.id, min(former.offset, ancestors[index].offset))]
    }

    /// Notes a sample of the master that is in use. Returns whether its data have changed since the last one.
    ///
    /// - Parameter areAcknowledged: whether clients have been told of these changes. Otherwise ``acknowledged(upTo:wallMilliseconds:)`` follows.
    public mutating func note(_ sample: Sample, areAcknowledged: Bool, wallMilliseconds: Int) -> Bool {
        defer { (id, last, unsampledCount) = (sample.id, (sample.offset, sample.changeCount, wallMilliseconds), 0) }
        if sample.id != id {
            ancestors = lineage(of: sample)
            let shared = ancestors.last?.offset ?? 0
            ancestors.removeAll { $0.id == sample.id }
            parts = parts.filter { $0.start < shared }.map { Writes(start: $0.start, end: min($0.end, shared), since: $0.since) }
        }
        if sample.hasStartedEmpty != nil { filledSince = sample.hasKeys ? filledSince ?? wallMilliseconds : nil }
        guard sample.id == id, sample.changeCount > last.changeCount else { return false }
        if areAcknowledged { add(Writes(start: last.offset, end: sample.offset, since: last.at)) }
        return true
    }

    /// Notes that the replies to the writes before `offset` are being passed on.
    public mutating func acknowledged(upTo offset: UInt64, wallMilliseconds: Int) {
        add(Writes(start: max(1, offset) - 1, end: offset, since: wallMilliseconds))
        unsampledCount = min(unsampledCount + 1, parts.count)
    }

    private mutating func add(_ writes: Writes) {
        filledSince = filledSince ?? writes.since
        // The older half becomes coarser.
        if parts.count == Self.partsMax {
            let older = stride(from: 0, to: Self.partsMax / 2, by: 2).map {
                Writes(start: max(parts[$0].start, parts[$0 + 1].start), end: max(parts[$0].end, parts[$0 + 1].end), since: parts[$0].since)
            }
            parts = older + parts[(Self.partsMax / 2)...]
        }
        parts.append(writes)
    }
}
