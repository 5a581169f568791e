import RESP

/// What each master of the target remembers of a migration.
///
/// The record is a function library. Like a key it is replicated and saved; but no SCAN shows it, and neither FLUSHALL nor eviction
/// removes it. So it can outlast what it says: see ``MoveVerdict``.
package struct MoveRecord: Equatable, Sendable {
    /// In the order of a run.
    package enum State: String, CaseIterable, Sendable {
        /// A run has copied keys, which its ``CopyLedger`` lists. It has not fenced the source.
        case copying
        /// A run has copied the last changes, and may have fenced the source.
        case complete
        case moved
    }

    /// A record as one master has it.
    package struct Entry: Equatable, Sendable {
        package let record: MoveRecord
        package let state: State
        /// Nil in the records of 0.4.0.
        package let stamp: SourceStamp?
    }

    package static let libraryPrefix = "mastergate_move_"
    /// Lists the records of all moves to a master.
    package static let query = ["FUNCTION", "LIST", "LIBRARYNAME", "\(libraryPrefix)[0-9a-f]*"]

    private let digest: UInt64

    /// - Parameter identity: tells this move from others to the same servers, also when the source is gone.
    package init(identity: String) { digest = Digest.of(identity) }

    private init?(library: String) {
        guard library.hasPrefix(Self.libraryPrefix), let digest = UInt64(library.dropFirst(Self.libraryPrefix.count), radix: 16) else { return nil }
        self.digest = digest
    }

    package var library: String { Self.libraryPrefix + String(digest, radix: 16) }
    /// What the libraries of the ledger begin with. ``query`` does not list them.
    package var ledgerPrefix: String { "\(Self.libraryPrefix)keys_\(String(digest, radix: 16))_" }

    /// The client name of an instance that reads the record, and does not know the source's process.
    package var followerName: String { "\(library)_follower" }
    /// The client name of an instance whose clients have moved.
    package var arrivalName: String { "\(library)_arrived" }
    /// The client name of the run that writes it.
    package var writerName: String { "\(library)_run" }

    package var removal: [String] { ["FUNCTION", "DELETE", library] }

    package func update(to state: State, _ stamp: SourceStamp?) -> [String] {
        let function = "function_name='\(function(for: state))', callback=function() end, description='\(stamp?.text ?? "")'"
        return ["FUNCTION", "LOAD", "REPLACE", "#!lua name=\(library)\nredis.register_function{\(function)}"]
    }

    /// Returns the records of this move in the reply to ``query``: the one with its name, and those about the same process under other
    /// names. The first one counts.
    package func entries(in reply: ReplyValue, about subject: SourceStamp.Subject?) -> [Entry] {
        let all = reply.items.compactMap(Self.entry)
        let stamped = all.filter { subject != nil && $0.stamp?.subject == subject }
        let latestFirst = State.allCases.reversed().flatMap { state in stamped.filter { $0.state == state } }
        return latestFirst + all.filter { $0.record == self && !stamped.contains($0) }
    }

    private static func entry(_ library: ReplyValue) -> Entry? {
        guard let record = MoveRecord(library: library["library_name"].text ?? ""), let function = library["functions"].items.first,
            let state = State.allCases.first(where: { record.function(for: $0) == function["name"].text })
        else { return nil }
        return Entry(record: record, state: state, stamp: SourceStamp(text: function["description"].text ?? ""))
    }

    private func function(for state: State) -> String { "\(library)_\(state)" }
}
