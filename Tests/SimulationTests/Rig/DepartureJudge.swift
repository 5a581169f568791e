/// Sees that the proxy sends no write of a client that has left, whose retry would double it.
///
/// An ordinary close looks like a half-close, whose client still awaits its replies. So such a client's writes may still be sent if they have
/// only waited for a slow master or for earlier replies, and the client has closed soon behind them. After a hold they never may.
final class DepartureJudge {
    private final class Departure {
        let closing: ModelClient.Closing
        let end: WireEnd
        /// Since when the proxy can know of it.
        var knownSince: Int
        /// The last time at which no hold was in force, or the proxy could not know.
        var unheldAt: Int
        var wasHeld = false
        /// Whether the client had waited for so long that the proxy can tell a timeout from a half-close.
        var hasGivenUp = false
        /// The last time at which its commands may have waited for a slow master or an earlier reply.
        var delayedAt: Int

        init(_ closing: ModelClient.Closing, _ end: WireEnd, now: Int) {
            self.closing = closing
            self.end = end
            (knownSince, unheldAt, delayedAt) = (now, now, now)
        }
    }

    /// How long the proxy may take to drop a write that waits outside of a hold, as for replicas.
    private static let droppingMilliseconds = 500
    /// How long the slowest network takes to deliver a close, and a mailbox to deliver a hold.
    private static let noticingMilliseconds = 150
    /// The proxy's grace, which grows on the slowest network, and the delay of the close.
    private static let givingUpMilliseconds = 500
    /// A link that was begun in a partition takes `redis.connect_timeout` to fail.
    private static let connectingMilliseconds = 1000
    private static let samplingMilliseconds = 5

    private(set) var violations: [String] = []
    private(set) var occurrences: Set<String> = []
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    /// By the values that were unanswered.
    private var departures: [String: Departure] = [:]
    /// Those that no hold has followed yet.
    private var unheld: [Departure] = []
    private var stalledAt = 0
    private var partitionedAt: Int?

    init(_ world: World, _ proxy: VirtualProxy) {
        self.world = world
        self.proxy = proxy
        world.judge.clientLeft = { [weak self] in self?.clientLeft($0, by: $1) }
        world.judge.replyIsSent = { [weak self] in self?.replyIsSent(on: $0) }
        // The reply that has let a write go may leave later in the same turn.
        world.judge.writeIsCommitted = { [weak self, timeline = world.timeline] value in timeline.after(0) { self?.writeWasSent(value) } }
        ModelProcess(world.timeline).every(Self.samplingMilliseconds) { [weak self] in self?.sample() }
    }

    private var now: Int { world.timeline.now }

    var isMasterSlow: Bool {
        guard let master = world.servers.first(where: { $0.endpoint == proxy.master }) else { return false }
        // Behind a partition, a dead master is as silent as a living one.
        guard master.host.side == proxy.host.side else { return true }
        return master.process.isAlive && (!master.process.isRunning || master.isPaused || master.isBusy)
    }

    private func clientLeft(_ client: ModelClient, by closing: ModelClient.Closing) {
        let values = client.unanswered.flatMap(\.values)
        guard !values.isEmpty else { return }
        let departure = Departure(closing, client.connection.end, now: now)
        // A busy client's end can stand behind input that is not read.
        let mayGiveUp = client.habits.pace != .busy && !client.unanswered.contains { ["BLPOP", "XREAD"].contains($0.words[0]) }
        departure.hasGivenUp = mayGiveUp && now - max(client.waitingSince, stalledAt) > Self.givingUpMilliseconds
        unheld.append(departure)
        for value in values {
            departures[value] = departure
        }
    }

    private func replyIsSent(on wire: SocketWire) { unheld.first { $0.end.peer === wire.end }?.delayedAt = now }

    private func sample() {
        let isStalled = !proxy.threads.allSatisfy(\.process.isRunning)
        if isStalled {
            stalledAt = now
        }
        if world.servers.contains(where: { $0.host.side != proxy.host.side && $0.endpoint == proxy.master }) {
            partitionedAt = now
        }
        guard !unheld.isEmpty else { return }
        let mayAwaitLink = partitionedAt.map { now - $0 <= Self.connectingMilliseconds } ?? false
        let (isServing, isMasterSlow) = (proxy.isServing, isMasterSlow || mayAwaitLink)
        for departure in unheld {
            if isStalled {
                departure.knownSince = now
                departure.hasGivenUp = false
            }
            if isMasterSlow {
                departure.delayedAt = now
            }
            if isServing || isStalled {
                departure.unheldAt = now
            } else if now - departure.unheldAt > Self.noticingMilliseconds {
                departure.wasHeld = true
                occurrences.insert("\(departure.closing) in a hold")
            }
        }
        unheld.removeAll(where: \.wasHeld)
    }

    private func writeWasSent(_ value: String) {
        guard let departure = departures[value] else { return }
        guard !departure.wasHeld else {
            return violations.append("at \(now) \(value) is sent after a hold, for a client that has left by \(departure.closing)")
        }
        guard now - departure.knownSince > Self.droppingMilliseconds else { return }
        let wasOnlyDelayed = departure.closing == .fin && !departure.hasGivenUp && now - departure.delayedAt <= Self.droppingMilliseconds
        if !world.judge.exceptions.grant(.halfClose, if: wasOnlyDelayed) {
            violations.append("at \(now) \(value) is sent late, for a client that has left by \(departure.closing)")
        }
    }
}
