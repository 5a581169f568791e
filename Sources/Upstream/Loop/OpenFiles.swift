import Synchronization

/// The file descriptors that clients and links of all loops share. New clients leave the last ones to links, and links for one client leave
/// the very last to shared ones, so that those who are connected can go on.
public final class OpenFiles: Sendable {
    public enum Use { case client, ownLink, sharedLink }

    private static let linkReserveMax = 512

    private let countMax: Int
    private let linkReserve: Int
    private let used = Atomic<Int>(0)

    public init(countMax: Int = .max) {
        self.countMax = countMax
        linkReserve = min(countMax / 8, Self.linkReserveMax)
    }

    public var usedCount: Int { used.load(ordering: .relaxed) }
    /// Whether a client may have a link that it could do without.
    var arePlentiful: Bool { usedCount < countMax / 2 }
    /// Whether no client is accepted any longer, so that no file should be idle.
    var areShort: Bool { usedCount >= limit(for: .client) }

    /// Returns how many files may be in use for `use` to get its own.
    public func limit(for use: Use) -> Int {
        switch use {
        case .client: countMax - linkReserve
        case .ownLink: countMax - linkReserve / 2
        case .sharedLink: countMax
        }
    }

    /// Counts one more file. Returns false if there is none for `use`.
    public func take(for use: Use) -> Bool {
        if used.wrappingAdd(1, ordering: .relaxed).newValue <= limit(for: use) { return true }
        giveBack()
        return false
    }

    public func giveBack() { used.wrappingSubtract(1, ordering: .relaxed) }
}
