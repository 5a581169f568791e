/// Sees that no write is sent whose caller has given up in a hold, although it keeps its connection.
final class PatienceJudge {
    /// The default timeout of the library that ``ClientHabits/givesUp`` names, and the time that the slowest network takes.
    private static let patienceMilliseconds = 500 + 150
    /// That timeout less the margin by which the proxy's error comes first.
    static let refusalMilliseconds = 500 - 75
    /// On the slowest network.
    private static let roundTripMilliseconds = 60
    private static let samplingMilliseconds = 5

    private(set) var violations: [String] = []
    private(set) var occurrences: Set<String> = []
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    /// The values whose callers have given up.
    private var abandoned: Set<String> = []
    /// What arrives in a stall of the proxy counts from its end.
    private var stalledAt = 0
    private var servedAt = 0
    /// By client, when it last got a reply that it had awaited for its whole patience.
    private var refusedAt: [ObjectIdentifier: Int] = [:]

    init(_ world: World, _ proxy: VirtualProxy) {
        self.world = world
        self.proxy = proxy
        let next = world.judge.writeIsCommitted
        world.judge.writeIsCommitted = { [weak self] value in
            self?.writeWasSent(value)
            next(value)
        }
        ModelProcess(world.timeline).every(Self.samplingMilliseconds) { [weak self] in self?.sample() }
    }

    private var now: Int { world.timeline.now }

    private func sample() {
        if !proxy.threads.allSatisfy(\.process.isRunning) {
            stalledAt = now
        }
        if proxy.isServing {
            servedAt = now
        }
        guard now - max(servedAt, stalledAt) > Self.patienceMilliseconds else { return }
        for client in world.clients where client.habits.givesUp && client.isOpen {
            abandoned.formUnion(client.unanswered.filter { now - $0.sentAt > Self.patienceMilliseconds }.flatMap(\.values))
        }
    }

    /// Returns whether `reply` is the refusal that such a client gets before the hold ends.
    func isEarlyRefusal(_ reply: String?, of client: ModelClient, after waited: Int) -> Bool {
        guard client.habits.givesUp else { return false }
        // A transaction that is discarded waits as long, and gets no error.
        if waited >= Self.refusalMilliseconds { refusedAt[ObjectIdentifier(client)] = now }
        guard let reply else { return false }
        // The writes behind the one that has waited so long are refused with it. Their replies may need another round trip.
        let isBehindRefused = refusedAt[ObjectIdentifier(client)].map { now - $0 <= Self.roundTripMilliseconds } ?? false
        let lacksReplica = (reply.hasPrefix("NOREPLICAS") || reply.contains("cut off")) && isBehindRefused
        guard lacksReplica || reply.contains("default timeout of this library") else { return false }
        occurrences.insert("gives up")
        return true
    }

    private func writeWasSent(_ value: String) {
        if abandoned.contains(value) {
            violations.append("at \(now) \(value) is sent although its caller has given up")
        }
    }
}
