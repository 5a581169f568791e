import Bytes
import RESP

/// The number of subscriptions of each kind.
struct SubscriptionCounts: Equatable {
    var channels = 0
    var patterns = 0
    var shards = 0

    var isEmpty: Bool { channels | patterns | shards == 0 }

    subscript(kind: SubscriptionKind) -> Int {
        get {
            switch kind {
            case .channel: channels
            case .pattern: patterns
            case .shard: shards
            }
        }
        set {
            switch kind {
            case .channel: channels = newValue
            case .pattern: patterns = newValue
            case .shard: shards = newValue
            }
        }
    }
}

/// The channels and patterns that a client has subscribed to, to be restored on another master.
struct Subscriptions: Equatable {
    private(set) var names: [Set<[UInt8]>] = [[], [], []]
    private var bytes = 0
    /// Approximate memory of the names, in bytes.
    var keptBytes: Int { bytes }
    /// Whether some names are missing, so that the subscriptions cannot be restored.
    private(set) var isIncomplete = false
    private let bytesMax: Int
    /// Approximate overhead per name, in bytes.
    private static let entryBytes = 32

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    var isEmpty: Bool { bytes == 0 }
    var includesInvalidations: Bool { names[SubscriptionKind.channel.rawValue].contains(TrackingRequest.channel) }
    var count: Int { names.reduce(0) { $0 + $1.count } }
    /// The number of names by kind.
    var counts: SubscriptionCounts {
        var counts = SubscriptionCounts()
        counts.channels = names[SubscriptionKind.channel.rawValue].count
        counts.patterns = names[SubscriptionKind.pattern.rawValue].count
        counts.shards = names[SubscriptionKind.shard.rawValue].count
        return counts
    }

    mutating func insert(_ kind: SubscriptionKind, _ name: [UInt8]) {
        guard bytes + name.count + Self.entryBytes <= bytesMax else {
            isIncomplete = true
            return
        }
        if names[kind.rawValue].insert(name).inserted { bytes += name.count + Self.entryBytes }
    }

    mutating func remove(_ kind: SubscriptionKind, _ name: [UInt8]) {
        if names[kind.rawValue].remove(name) != nil { bytes -= name.count + Self.entryBytes }
    }

    mutating func removeAll(_ kind: SubscriptionKind) {
        for name in names[kind.rawValue] { bytes -= name.count + Self.entryBytes }
        names[kind.rawValue] = []
    }

    mutating func removeAll() {
        guard !isEmpty || isIncomplete else { return }
        self = Subscriptions(bytesMax: bytesMax)
    }

    /// Notes a subscription with an unknown name.
    mutating func lostTrack() { isIncomplete = true }

    /// The requests that subscribe to all names.
    var requests: [UInt8] {
        var output: [UInt8] = []
        for (name, word) in zip(names, ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"]) where !name.isEmpty {
            CommandWriter.append([Array(word.utf8)] + name.sorted { $0.lexicographicallyPrecedes($1) }, to: &output)
        }
        return output
    }
}
