/// What is known about a move.
package struct MoveEvidence: Sendable {
    /// A stamp is nil if the server does not answer INFO.
    package enum Source: Equatable, Sendable {
        /// Not all of its servers have answered or failed to.
        case unknown
        case absent
        /// A master, as asked after the record of a cutover was seen.
        case serving(SourceStamp?)
        /// As known before the target was asked.
        case fenced(SourceStamp?)

        package var stamp: SourceStamp? {
            switch self {
            case .serving(let stamp), .fenced(let stamp): stamp
            case .unknown, .absent: nil
            }
        }

        package var isFenced: Bool { if case .fenced = self { true } else { false } }
        package var isServing: Bool { if case .serving = self { true } else { false } }
    }

    package var source: Source
    /// Those of the target's masters that have answered.
    package var records: [MoveRecord.Entry?]
    package var haveAllAnswered = true
    /// Whether moved clients would find any key; nil before a search.
    package var targetHasKeys: Bool?
    /// Whether the source has gone on serving this instance although the cutover was on record.
    package var hasSourceOutlivedRecord = false

    package init(source: Source, records: [MoveRecord.Entry?]) {
        self.source = source
        self.records = records
    }

    package var recordedCutover: MoveRecord.Entry? { records.compactMap(\.self).first { $0.state == .moved } }
}

/// Where the clients of a pool with `moves_to` belong. Each instance concludes that by itself.
///
/// A record outlasts a cutover that is undone. A source also loses its fence by a restart, and then the record is right. So a record
/// counts until it is disproved: the fence was lifted, or the source serves on, or the data are at the source and not at the target.
package enum MoveVerdict: Equatable, Sendable {
    case source
    /// The record of a cutover is outdated.
    case sourceDespiteRecord
    /// The target has taken over, and must record that before it gets the first write.
    case targetOnceRecorded
    case target
    /// A server has not answered.
    case unknown
    /// It depends on ``MoveEvidence/targetHasKeys``.
    case unknownUntilSearched
    /// The source is fenced, but this target lacks its data.
    case nowhere

    package init(_ evidence: MoveEvidence) {
        if let cutover = evidence.recordedCutover {
            self = Self.verdict(on: cutover, evidence)
        } else if !evidence.haveAllAnswered || evidence.records.isEmpty {
            self = .unknown
        } else {
            self = evidence.source.isFenced ? Self.verdictAfterFence(evidence) : .source
        }
    }

    private static func verdict(on cutover: MoveRecord.Entry, _ evidence: MoveEvidence) -> MoveVerdict {
        let wasLifted = wasFenceLifted(since: cutover, evidence)
        if evidence.source.isFenced { return wasLifted ?? evidence.hasSourceOutlivedRecord ? .nowhere : .target }
        if wasLifted == true || evidence.hasSourceOutlivedRecord { return .sourceDespiteRecord }
        guard case .serving(let stamp) = evidence.source else { return evidence.source == .absent ? .target : .unknown }
        guard stamp?.hasKeys != false else { return .target }
        return evidence.targetHasKeys.map { $0 ? .target : .sourceDespiteRecord } ?? .unknownUntilSearched
    }

    private static func verdictAfterFence(_ evidence: MoveEvidence) -> MoveVerdict {
        // A run that dies in its pause leaves such a record too, and then the fence is that of another move.
        let complete = evidence.records.compactMap(\.self).filter { entry in
            let isBehind = entry.stamp.flatMap { evidence.source.stamp?.hasWrites(after: $0) } == true
            return entry.state == .complete && !isBehind && wasFenceLifted(since: entry, evidence) != true
        }
        guard complete.count == evidence.records.count else { return .nowhere }
        // No client has been at the target yet, so none has removed keys there.
        guard complete.contains(where: { $0.stamp?.hasKeys != false }) else { return .targetOnceRecorded }
        return evidence.targetHasKeys.map { $0 ? .targetOnceRecorded : .nowhere } ?? .unknownUntilSearched
    }

    private static func wasFenceLifted(since entry: MoveRecord.Entry, _ evidence: MoveEvidence) -> Bool? {
        entry.stamp.flatMap { evidence.source.stamp?.hasLiftedFence(of: $0) }
    }
}
