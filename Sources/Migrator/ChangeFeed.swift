import Migration
import RESP

/// The names of the keys that have changed at the source, from CLIENT TRACKING. Reports name no database.
final class ChangeFeed {
    /// From this size on, the changes are copied before anything else.
    private static let backlogBytes = 2 << 20
    private static let bytesMax = 128 << 20
    private static let overheadBytesPerKey = 64

    private let link: ServerLink
    private(set) var keys: Set<Key> = []
    private var byteCount = 0

    init(_ source: Source) throws {
        link = try source.openLink()
        try link.call("HELLO", "3")
        try link.call("CLIENT", "TRACKING", "ON", "BCAST")
    }

    var hasBacklog: Bool { byteCount > Self.backlogBytes }

    /// Receives the reports of all writes so far.
    func update() throws {
        // The server reports at the end of its loop's turn, which may be after the first reply.
        for _ in 0..<2 {
            var reply = try link.attempt(["PING"])
            while let report = reply.elements {
                try note(report.last ?? .null)
                reply = try link.receive()
            }
            if let text = reply.errorText { throw Obstacle("\(link.title) refuses PING: \(text)") }
        }
    }

    func take() -> [Key] {
        byteCount = 0
        return Array(exchange(&keys, with: []))
    }

    private func note(_ names: ReplyValue) throws {
        guard names != .null else { throw Obstacle("\(link.title) has run FLUSHDB or FLUSHALL, so the copy is outdated; run again") }
        for key in names.items.map(\.argument) where ServerLink.isData(key) && keys.insert(key).inserted {
            byteCount += key.count + Self.overheadBytesPerKey
        }
        guard byteCount <= Self.bytesMax else { throw Obstacle("keys change at \(link.title) faster than they are copied; run at a quieter time") }
    }
}
