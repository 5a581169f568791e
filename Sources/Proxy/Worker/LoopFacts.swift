import EventLoop
import Observability
import Upstream

/// One loop's facts for the status page.
struct LoopFacts: Sendable {
    /// The most clients that are listed.
    static let clientsMax = 20

    let counters: LoopCounters
    let traffic: TrafficFindings
    /// The clients that hold the most memory.
    let clients: [ClientFacts]
    let redisAsksForLogin: Bool
}

extension Worker {
    /// The most clients that are examined, so that a loop with very many is not held up.
    private static let clientsExaminedMax = 10_000

    var facts: LoopFacts {
        LoopFacts(
            counters: snapshot(), traffic: context.traffic.findings, clients: largestClients,
            redisAsksForLogin: context.pools.contains { $0.access.lacksLogin })
    }

    private var largestClients: [ClientFacts] {
        let slots: Range<Int> = 0..<min(context.clients.slotCount, Self.clientsExaminedMax)
        let examined: [any FrontConnection] = slots.compactMap { context.clients[slot: $0] }.filter { $0.front != nil }
        let sized: [(client: any FrontConnection, bytes: Int)] = examined.map { ($0, $0.heldBytes) }
        return sized.sorted { $0.bytes > $1.bytes }.prefix(LoopFacts.clientsMax).compactMap { $0.client.facts(now: context.loop.nowMilliseconds) }
    }
}
