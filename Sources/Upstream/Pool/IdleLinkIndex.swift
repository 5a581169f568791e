import Forwarding

/// The idle links of a pool by user and state, so that a client finds its link without a look at the others. Idle links have no names.
struct IdleLinkIndex {
    /// The links with one state. The most recently used link is the last.
    private final class Shelf {
        let state: SessionState
        var links: [UpstreamLink] = []

        init(_ state: SessionState) { self.state = state }
    }

    /// By identity. An empty shelf stays until ``removeEmptyShelves()``, so that a busy client causes no allocation.
    private var shelves: [Int: [Shelf]] = [:]
    /// Most requests are for the same state as the last one, and need no hash.
    private var recent: Shelf?
    private(set) var count: Int = 0

    var isEmpty: Bool { count == 0 }

    func count(carrying state: SessionState) -> Int { shelf(for: state)?.links.count ?? 0 }

    func contains(carrying state: SessionState, where isWanted: (UpstreamLink) -> Bool) -> Bool {
        shelf(for: state)?.links.contains(where: isWanted) ?? false
    }

    func links(of identity: Int) -> some Collection<UpstreamLink> { (shelves[identity] ?? []).lazy.flatMap(\.links) }

    /// The links of all users, in the order of their identities. Meant for rare events.
    var all: [UpstreamLink] { shelves.keys.sorted().flatMap(links) }

    mutating func append(_ link: UpstreamLink) {
        assert(link.carried.name.isEmpty, "Cannot keep a link that shows a client's name")
        let shelf: Shelf = shelf(for: link.carried) ?? addShelf(for: link.carried)
        shelf.links.append(link)
        recent = shelf
        count += 1
    }

    // MARK: Taking

    /// Removes and returns the most recently used link that agrees with `state` and is wanted.
    mutating func take(carrying state: SessionState, where isWanted: (UpstreamLink) -> Bool) -> UpstreamLink? {
        shelf(for: state).flatMap { take(from: $0, where: isWanted) }
    }

    /// Does the same with the links of one user, whatever their database and protocol.
    mutating func take(of identity: Int, where isWanted: (UpstreamLink) -> Bool) -> UpstreamLink? {
        for shelf in shelves[identity] ?? [] {
            if let link = take(from: shelf, where: isWanted) { return link }
        }
        return nil
    }

    /// Does the same with the links of all users.
    mutating func take(where isWanted: (UpstreamLink) -> Bool) -> UpstreamLink? {
        let newest: [UpstreamLink] = shelves.values.joined().compactMap { $0.links.last(where: isWanted) }
        return newest.max(by: Self.isOlder).flatMap { remove($0) }
    }

    /// Removes and returns the link that has been idle for the longest time.
    mutating func takeOldest() -> UpstreamLink? { shelves.values.joined().compactMap(\.links.first).min(by: Self.isOlder).flatMap { remove($0) } }

    /// Removes and returns the oldest links of each state, for as long as `isDue` holds.
    ///
    /// - Parameter isDue: gets a link, how many links of its state are left, and how many in all.
    mutating func takeOldest(while isDue: (UpstreamLink, _ alikeCount: Int, _ totalCount: Int) -> Bool) -> [UpstreamLink] {
        var taken: [UpstreamLink] = []
        for shelf in shelves.values.joined() {
            var dueCount: Int = 0
            while dueCount < shelf.links.count, isDue(shelf.links[dueCount], shelf.links.count - dueCount, count - dueCount) {
                dueCount += 1
            }
            guard dueCount > 0 else { continue }
            taken += shelf.links.prefix(dueCount)
            shelf.links.removeFirst(dueCount)
            count -= dueCount
        }
        return taken.sorted(by: Self.isOlder)
    }

    mutating func takeAll(where isWanted: (UpstreamLink) -> Bool) -> [UpstreamLink] {
        let taken: [UpstreamLink] = all.filter(isWanted)
        for shelf in shelves.values.joined() {
            shelf.links.removeAll(where: isWanted)
        }
        count -= taken.count
        return taken
    }

    /// Returns nil if `link` is not idle.
    @discardableResult mutating func remove(_ link: UpstreamLink) -> UpstreamLink? {
        guard let shelf = shelf(for: link.carried) else { return nil }
        // A server closes the oldest links first.
        guard let index = shelf.links.firstIndex(where: { $0 === link }) else { return nil }
        count -= 1
        return shelf.links.remove(at: index)
    }

    mutating func removeEmptyShelves() {
        for (identity, ofUser) in shelves where ofUser.contains(where: { $0.links.isEmpty && $0 !== recent }) {
            let kept: [Shelf] = ofUser.filter { !$0.links.isEmpty || $0 === recent }
            shelves[identity] = kept.isEmpty ? nil : kept
        }
    }

    static func isOlder(_ one: UpstreamLink, _ other: UpstreamLink) -> Bool {
        (one.idleSince, one.carried.identity, one.carried.database, one.carried.protocolVersion)
            < (other.idleSince, other.carried.identity, other.carried.database, other.carried.protocolVersion)
    }

    private func shelf(for state: SessionState) -> Shelf? {
        if let recent, recent.state.agrees(with: state) { return recent }
        return shelves[state.identity]?.first { $0.state.agrees(with: state) }
    }

    private mutating func addShelf(for state: SessionState) -> Shelf {
        let shelf = Shelf(state)
        shelves[state.identity, default: []].append(shelf)
        return shelf
    }

    private mutating func take(from shelf: Shelf, where isWanted: (UpstreamLink) -> Bool) -> UpstreamLink? {
        guard let index = shelf.links.lastIndex(where: isWanted) else { return nil }
        count -= 1
        return shelf.links.remove(at: index)
    }
}
