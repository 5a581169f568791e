import RESP
import Servers

/// Finds out, one command at a time, whether moved clients would see any key at one master of the target.
///
///     INFO keyspace ─▶ SELECT ─▶ SCAN ─▶ a key
///                        ▲        │ ▲──┘
///                        └────────┴─▶ none
package struct KeySearch {
    package enum Action: Equatable, Sendable {
        case ask([String])
        case end(hasKeys: Bool)
    }

    private enum Stage { case listing, selecting, scanning }

    private static let pageSize = 1000

    private let placement: KeyPlacement
    private let ignoredPrefix: [UInt8]
    private var stage = Stage.listing
    /// Those still to search; the current one is the first.
    private var databases: [Int] = []
    package private(set) var action = Action.ask(["INFO", "keyspace"])

    /// - Parameter ignoredPrefix: that of Mastergate's own keys.
    package init(_ placement: KeyPlacement, ignoring ignoredPrefix: String) {
        self.placement = placement
        self.ignoredPrefix = Array(ignoredPrefix.utf8)
    }

    /// Takes a reply that is no error.
    package mutating func answered(_ reply: ReplyValue) {
        switch stage {
        case .listing:
            databases = ServerInformation(reply).keyCounts.keys.sorted()
            beginDatabase()
        case .selecting: scan(from: "0")
        case .scanning: pageArrived(reply.items)
        }
    }

    private mutating func pageArrived(_ page: [ReplyValue]) {
        // An unreadable reply is no proof that there are no keys.
        guard page.count == 2, let cursor = page[0].text, let database = databases.first else { return end(hasKeys: true) }
        let keys = page[1].items.map(\.argument).filter { !$0.starts(with: ignoredPrefix) }
        guard placement.originals(of: keys, inStoredDatabase: database).isEmpty else { return end(hasKeys: true) }
        guard cursor == "0" else { return scan(from: cursor) }
        databases.removeFirst()
        beginDatabase()
    }

    private mutating func beginDatabase() {
        guard let database = databases.first else { return end(hasKeys: false) }
        guard database != 0 else { return scan(from: "0") }
        stage = .selecting
        action = .ask(["SELECT", "\(database)"])
    }

    private mutating func scan(from cursor: String) {
        stage = .scanning
        action = .ask(["SCAN", cursor, "MATCH", placement.pattern, "COUNT", "\(Self.pageSize)"])
    }

    private mutating func end(hasKeys: Bool) { action = .end(hasKeys: hasKeys) }
}
