import RESP

/// What each master of the target remembers of a migration.
///
/// The record is a function library. Like a key it is replicated and saved; but no SCAN shows it, and neither FLUSHALL nor eviction
/// removes it.
package struct MoveRecord: Sendable {
    package enum State: String, CaseIterable, Sendable {
        /// The target's keys are a run's copy, which the next run may remove.
        case copying
        /// A run has copied the last changes, and may have fenced the source.
        case complete
        case moved
    }

    package static let libraryPrefix = "mastergate_move_"

    package let library: String

    /// - Parameter identity: tells this move from others to the same servers.
    package init(identity: String) {
        // FNV-1a, because all processes and releases must arrive at the same name.
        let digest = identity.utf8.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        library = Self.libraryPrefix + String(digest, radix: 16)
    }

    /// The client name of an instance that reads the record.
    package var followerName: String { "\(library)_follower" }
    /// The client name of the run that writes it.
    package var writerName: String { "\(library)_run" }

    package var query: [String] { ["FUNCTION", "LIST", "LIBRARYNAME", library] }
    package var removal: [String] { ["FUNCTION", "DELETE", library] }

    package func update(to state: State) -> [String] {
        ["FUNCTION", "LOAD", "REPLACE", "#!lua name=\(library)\nredis.register_function('\(function(for: state))', function() end)"]
    }

    /// Reads the reply to ``query``; nil if there is no record.
    package func state(in reply: ReplyValue) -> State? {
        let name = reply.items.first?["functions"].items.first?["name"].text
        return State.allCases.first { function(for: $0) == name }
    }

    private func function(for state: State) -> String { "\(library)_\(state)" }
}
