/// A command that was slow, or that got no reply from Redis.
package struct Incident: Sendable, Equatable {
    package enum Outcome: String, Sendable {
        case slow
        case unknown = "UNKNOWN"
        case noMaster = "NOMASTER"
    }

    /// A command that takes at least this long is slow, in milliseconds.
    package static let slowMilliseconds = 10

    package var outcome: Outcome
    package var command: ShownCommand
    package var client: ClientName
    /// When it ended, in milliseconds since 1970.
    package var atMilliseconds: Int
    /// How long a slow one took.
    package var microseconds: Int
    /// The address that the server's SLOWLOG gives for it.
    package var peer: String?
    /// The address of the server that was slow.
    package var server = ""

    package init(_ outcome: Outcome, _ command: ShownCommand, client: ClientName, atMilliseconds: Int, microseconds: Int = 0) {
        (self.outcome, self.command, self.client) = (outcome, command, client)
        (self.atMilliseconds, self.microseconds) = (atMilliseconds, microseconds)
    }
}

/// Tells the commands that kept a server busy from those that waited behind them. Pure.
///
/// A link shows only that its replies came late, and whose commands were in flight. The server's SLOWLOG shows which command it was, but names
/// the link as its client. Together they give both.
package enum SlowCommands {
    /// SLOWLOG has whole seconds.
    private static let toleranceMilliseconds = 1200

    /// - Parameters:
    ///   - late: the commands whose replies came late.
    ///   - logged: what the servers have logged; nil if they do not tell.
    ///   - isLogPartial: whether only some of them tell.
    ///   - gaps: the times for which a log is lost.
    ///   - awaitsReplicas: whether replies to writes are held, so that a late one shows nothing.
    ///   - links: the addresses that links have come from.
    package static func causes(
        late: [Incident], logged: [Incident]?, isLogPartial: Bool = false, gaps: [ClosedRange<Int>] = [], awaitsReplicas: Bool = false,
        links: Set<String> = []
    ) -> [Incident] {
        let scripts = Dictionary(grouping: (logged ?? []).filter { $0.command.cost == .script }, by: \.command)
        // What a transaction or a script has run is logged under its own name. The script is logged too, but EXEC is not.
        func mayContain(_ outer: Incident, _ entry: Incident) -> Bool {
            if outer.command.name == "EXEC" { return entry.peer.map(links.contains) == true }
            return entry.command.cost != .script
                && scripts[outer.command]?.contains { isNear(outer, $0) && $0.microseconds >= entry.microseconds } == true
        }
        // A wait explains no more logged time than it has lasted.
        var (unspent, unspentWithin) = (late.map(\.microseconds), late.map(\.microseconds))
        let named = (logged ?? []).map { entry in
            let near = late.indices.filter { isNear(late[$0], entry) }
            let same = near.filter { late[$0].command == entry.command && unspent[$0] >= entry.microseconds * 3 / 4 }
            let around = near.filter { unspentWithin[$0] >= entry.microseconds * 3 / 4 && mayContain(late[$0], entry) }
            guard let index = (same.isEmpty ? around : same).min(by: { distance(late[$0], entry) < distance(late[$1], entry) }) else { return entry }
            if same.isEmpty { unspentWithin[index] -= entry.microseconds } else { unspent[index] -= entry.microseconds }
            let sender = late[index]
            return Incident(.slow, entry.command, client: sender.client, atMilliseconds: sender.atMilliseconds, microseconds: entry.microseconds)
        }
        func isInGap(_ one: Incident) -> Bool { gaps.contains { $0.contains(one.atMilliseconds) } }
        // What no server has logged has only waited: for a replica, the network, or another command. But EXEC is never logged.
        let unlogged = logged == nil || isLogPartial ? late : late.filter { $0.command.name == "EXEC" && !awaitsReplicas || isInGap($0) }
        let costMin: ShownCommand.Cost = logged == nil ? .ordinary : .high
        let unexplained = unlogged.filter { one in
            one.command.cost.rawValue >= costMin.rawValue && !(logged ?? []).contains { isNear(one, $0) && $0.microseconds >= one.microseconds / 4 }
        }
        var likely: [Incident] = []
        for one in unexplained.sorted(by: { ($0.command.cost.rawValue, $0.microseconds) > ($1.command.cost.rawValue, $1.microseconds) })
        where !likely.contains(where: { overlap($0, one) }) {
            likely.append(one)
        }
        return named + likely
    }

    private static func distance(_ late: Incident, _ entry: Incident) -> Int { abs(late.atMilliseconds - (entry.atMilliseconds + 500)) }

    private static func isNear(_ late: Incident, _ entry: Incident) -> Bool {
        late.server == entry.server && distance(late, entry) <= toleranceMilliseconds + entry.microseconds / 1000
    }

    private static func overlap(_ one: Incident, _ other: Incident) -> Bool {
        let begin = max(one.atMilliseconds - one.microseconds / 1000, other.atMilliseconds - other.microseconds / 1000)
        return min(one.atMilliseconds, other.atMilliseconds) - begin >= Incident.slowMilliseconds / 2
    }
}
