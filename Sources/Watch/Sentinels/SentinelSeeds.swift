import Bytes
import EventLoop
import Sentinel

/// Follows where `sentinel.addresses` lead, and who has answered there. A name stands for all of its addresses, as that of a headless
/// Kubernetes Service does.
final class SentinelSeeds {
    /// One address of one configured entry.
    final class Seed {
        let entry: Endpoint
        let address: SocketAddress
        /// The sentinel that has answered there last.
        fileprivate(set) var occupant: SentinelID?
        fileprivate var firstOccupant: SentinelID?
        /// Whether the entry has led to this address since the occupant came. A former address may be another installation's by now.
        fileprivate var isCurrent = true
        /// Whether the first attempt is still under way.
        var isAwaited: Bool

        fileprivate init(_ entry: Endpoint, _ address: SocketAddress, isAwaited: Bool) {
            self.entry = entry
            self.address = address
            self.isAwaited = isAwaited
        }
    }

    private static let retryMilliseconds = 500
    /// How often names are resolved while all is well.
    private static let refreshMilliseconds = 5000

    private let context: WatchContext
    private let entries: [Endpoint]
    private var resolved: ((_ entry: Endpoint, _ newError: IOError?) -> Void)?
    private var resolving: Set<Endpoint> = []
    private var timers: [Endpoint: LoopTimer] = [:]
    private(set) var all: [Seed] = []
    /// The entries that have never led to an address, although they were looked up.
    private(set) var unresolved: Set<Endpoint> = []

    /// - Parameter resolved: called after each lookup.
    init(_ context: WatchContext, resolved: @escaping (_ entry: Endpoint, _ newError: IOError?) -> Void) {
        self.context = context
        self.resolved = resolved
        entries = context.settings.sentinel.addresses.distinct
    }

    func start() { entries.forEach(resolve) }

    func stop() {
        resolved = nil
        timers = [:]
    }

    /// Resolves all names again: when one sentinel is lost, all may have got new addresses.
    func refresh() { entries.filter(isName).forEach(resolve) }

    func seeds(at address: SocketAddress?) -> [Seed] { all.filter { $0.address == address } }

    func answered(_ sentinel: SentinelID, at address: SocketAddress?) {
        for seed in seeds(at: address) {
            let former = exchange(&seed.occupant, with: sentinel)
            seed.firstOccupant = seed.firstOccupant ?? sentinel
            guard former != nil, former != sentinel, isName(seed.entry) else { continue }
            seed.isCurrent = false
            resolve(seed.entry)
        }
    }

    /// Returns whether `seed` seems to be only another address of a name that works, such as its IPv6 address.
    func isSpare(_ seed: Seed) -> Bool {
        seed.occupant == nil && all.contains { $0 !== seed && $0.entry == seed.entry && ($0.occupant != nil || $0.isAwaited) }
    }

    /// - Parameter answering: the sentinels that answer now, at any address.
    func summary(answering: Set<SentinelID>) -> Electorate.Seeds {
        var summary = Electorate.Seeds()
        for entry in entries {
            let seeds = all.filter { $0.entry == entry }
            let occupants = Set(seeds.filter(\.isCurrent).compactMap(\.occupant))
            // A sentinel may have an address in each family.
            let v6Count = seeds.count { $0.address.ip?.family == .v6 }
            let count = max(1, v6Count, seeds.count - v6Count)
            summary.sentinels.formUnion(occupants)
            if isName(entry) { summary.named.formUnion(occupants) }
            summary.original.formUnion(occupants.intersection(seeds.compactMap(\.firstOccupant)))
            if !isName(entry) { summary.successors.formUnion(occupants.subtracting(summary.original)) }
            summary.count += count
            let heardCount = seeds.count { $0.occupant != nil && !$0.isAwaited }
            summary.awaitedCount +=
                seeds.isEmpty && !unresolved.contains(entry) ? 1 : min(seeds.count(where: \.isAwaited), max(0, count - heardCount))
            if occupants.isDisjoint(with: answering) { summary.silentCount += 1 }
        }
        return summary
    }

    private func isName(_ entry: Endpoint) -> Bool {
        let place = context.settings.redis.addressMap[entry]
        return place.address == nil && place.unixPath == nil
    }

    private func resolve(_ entry: Endpoint) {
        guard resolved != nil, resolving.insert(entry).inserted else { return }
        context.resolve(entry, isUrgent: true) { [weak self] in self?.lookupEnded(entry, $0) }
    }

    private func lookupEnded(_ entry: Endpoint, _ result: Result<[SocketAddress], IOError>) {
        guard let resolved else { return }
        resolving.remove(entry)
        let isFailing = context.isLookupFailing(entry)
        var newError: IOError?
        switch result {
        case .success(let addresses):
            unresolved.remove(entry)
            let former = all.filter { $0.entry == entry }
            let seeds = addresses.map { address in former.first { $0.address == address } ?? Seed(entry, address, isAwaited: former.isEmpty) }
            for seed in seeds where !isFailing { seed.isCurrent = true }
            all = all.filter { $0.entry != entry } + seeds
        case .failure(let error): if unresolved.insert(entry).inserted { newError = error }
        }
        if isName(entry) {
            let pause = isFailing || unresolved.contains(entry) ? Self.retryMilliseconds : Self.refreshMilliseconds
            timers[entry] = LoopTimer(context.loop, milliseconds: pause) { [weak self] in self?.resolve(entry) }
        }
        resolved(entry, newError)
    }
}
