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
    /// Whether clients must log in at Redis.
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
        var largest: [(slot: Int, bytes: Int)] = []
        for slot in 0..<min(context.clients.slotCount, Self.clientsExaminedMax) {
            guard let client = context.clients[slot: slot], client.front != nil else { continue }
            let bytes = client.heldBytes
            if largest.count == LoopFacts.clientsMax {
                guard let last = largest.last, bytes > last.bytes else { continue }
                largest.removeLast()
            }
            largest.insert((slot, bytes), at: largest.firstIndex { $0.bytes < bytes } ?? largest.count)
        }
        return largest.compactMap { context.clients[slot: $0.slot]?.facts(now: context.loop.nowMilliseconds) }
    }
}
