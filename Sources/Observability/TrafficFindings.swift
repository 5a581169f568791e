/// What one loop has seen of its clients' commands and of the replies, or all loops together. Everything in it has a bound. Pure.
package struct TrafficFindings: Sendable {
    package struct LargeReply: Sendable, Equatable {
        package var command: ShownCommand
        package var client: ClientName
        package var bytes: Int
        package var atMilliseconds: Int

        package init(_ command: ShownCommand, client: ClientName, bytes: Int, atMilliseconds: Int) {
            (self.command, self.client, self.bytes, self.atMilliseconds) = (command, client, bytes, atMilliseconds)
        }
    }

    package static let failuresMax = 64
    private static let lateMax = 256
    private static let largestMax = 10
    private static let errorKindsMax = 32
    /// A large reply stays listed for this long, in milliseconds.
    private static let largestMilliseconds = 3_600_000

    package var samples = CommandSamples()
    package var ranking = ClientRanking()
    /// The addresses that the latest links have come from.
    package var links: Set<String> = []
    /// The commands that may have made replies late, and those that failed. Oldest first.
    package private(set) var late: [Incident] = []
    package private(set) var failures: [Incident] = []
    /// Largest first, each command and key once.
    package private(set) var largest: [LargeReply] = []
    /// By the error's first word.
    package private(set) var errors: [String: Int] = [:]

    package init() {}

    package mutating func note(_ incident: Incident) {
        if incident.outcome == .slow { late.append(incident) } else { failures.append(incident) }
        if late.count > Self.lateMax {
            // Those that have only waited go first. A client that is late again and again, as behind a lagging replica, displaces itself.
            let older = 0..<(Self.lateMax / 2)
            let displaced = older.first { late[$0].command.cost == .constant } ?? older.first { late[$0].client == incident.client }
            late.remove(at: displaced ?? 0)
        }
        if failures.count > Self.failuresMax { failures.removeFirst() }
    }

    package mutating func note(_ reply: LargeReply) {
        largest.removeAll {
            reply.atMilliseconds - $0.atMilliseconds > Self.largestMilliseconds || $0.command == reply.command && $0.bytes <= reply.bytes
        }
        guard !largest.contains(where: { $0.command == reply.command }) else { return }
        largest.insert(reply, at: largest.firstIndex { $0.bytes < reply.bytes } ?? largest.count)
        if largest.count > Self.largestMax { largest.removeLast() }
    }

    package mutating func noteError(_ kind: String, times: Int = 1) {
        errors[errors[kind] != nil || errors.count < Self.errorKindsMax ? kind : "other", default: 0] += times
    }

    package mutating func add(_ other: TrafficFindings) {
        samples.add(other.samples)
        ranking.add(other.ranking)
        links.formUnion(other.links)
        late += other.late
        failures += other.failures
        for reply in other.largest { note(reply) }
        for (kind, count) in other.errors { noteError(kind, times: count) }
    }
}
