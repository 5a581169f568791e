/// Where the clients of a pool with `moves_to` belong. Each instance concludes that by itself.
package enum MoveVerdict: Equatable, Sendable {
    case source
    /// The target has taken over, and must record that before it gets the first write.
    case targetOnceRecorded
    case target
    /// A master of the target has not answered.
    case unknown
    /// The source is fenced, but this target lacks its data.
    case nowhere

    /// - Parameters:
    ///   - isSourceFenced: as known before the target was asked.
    ///   - records: those of the target's masters that have answered.
    package init(isSourceFenced: Bool, records: [MoveRecord.State?], haveAllAnswered: Bool) {
        if records.contains(.moved) {
            self = .target
        } else if !haveAllAnswered || records.isEmpty {
            self = .unknown
        } else if isSourceFenced {
            self = records.allSatisfy { $0 == .complete } ? .targetOnceRecorded : .nowhere
        } else {
            self = .source
        }
    }
}
