import Bytes
import Migration
import RESP
import Sentinel
import Settings

/// The sentinels of one master. As for the proxy, an ``Electorate`` says which of the configured ones, and of those that they know, belong to it.
final class SentinelGroup {
    private struct Answer {
        let link: ServerLink
        let report: SentinelReport
        let processID: String
    }

    private static let sentinelsMax = 64

    private let name: String
    private var links: [ServerLink] = []
    /// Why some sentinels could not be asked.
    private var absences: [String] = []
    /// The master of the highest config epoch.
    let master: Endpoint
    /// That master's process; empty if it has never answered the sentinel.
    let processID: String

    /// Returns nil for a pool without sentinels.
    init?(_ connector: PoolConnector) throws {
        guard connector.pool.source == .sentinels else { return nil }
        name = connector.pool.masterName
        var electorate = Electorate(startWaitMilliseconds: 0, silenceMilliseconds: 1)
        var seeds = Electorate.Seeds()
        var endpoints = connector.pool.sentinel.addresses
        var answers: [SentinelID: Answer] = [:]
        seeds.count = endpoints.count
        for index in 0..<Self.sentinelsMax where index < endpoints.count {
            do {
                let (id, answer) = try Self.ask(connector.sentinel(endpoints[index]), about: name)
                answers[id] = answers[id] ?? answer
                if index < seeds.count { seeds.sentinels.insert(id) }
                electorate.reported(answer.report, by: id, now: 0)
            } catch {
                absences.append("\(error)")
            }
            guard index == endpoints.count - 1 else { continue }
            electorate.review(seeds, isMasterServing: false, now: 0)
            let unasked = electorate.peers.filter { answers[$0.id] == nil && !endpoints.contains($0.endpoint) }
            endpoints += Set(unasked.map(\.endpoint)).sorted { $0.description < $1.description }
        }
        let members = electorate.voters.filter(electorate.isKnownToOthers)
        let group = (members.isEmpty ? electorate.voters : members).sorted().compactMap { answers[$0] }
        let newest = group.max { $0.report.claim?.epoch ?? 0 < $1.report.claim?.epoch ?? 0 }
        guard let newest, let named = newest.report.monitored else { throw Obstacle(absences.joined(separator: "; ")) }
        if members.isEmpty, let other = group.first(where: { $0.report.monitored != named }) {
            throw Obstacle("\(newest.link.title) and \(other.link.title) name different masters, and do not know each other; see `mastergate doctor`")
        }
        links = group.map(\.link)
        master = named
        processID = newest.processID
    }

    private static func ask(_ link: ServerLink, about name: String) throws -> (SentinelID, Answer) {
        let id = SentinelID(try link.call("SENTINEL", "MYID").text ?? "")
        let replies = try ["MASTER", "GET-MASTER-ADDR-BY-NAME", "REPLICAS", "SENTINELS"].map { try link.call("SENTINEL", $0, name) }
        let report = SentinelReport(master: replies[0], address: replies[1], replicas: replies[2], sentinels: replies[3])
        guard report.monitored != nil else { throw Obstacle("\(link.title) names no master") }
        return (id, Answer(link: link, report: report, processID: replies[0]["runid"].text ?? ""))
    }

    var addresses: String { links.map(\.endpoint.description).joined(separator: ", ") }

    /// A former run must not rearm the sentinels during this run's cutover.
    func excludeOtherRuns() throws { for link in links { try link.displaceClients(named: "\(Source.clientName)-\(name)") } }

    func requireAll() throws {
        guard let absence = absences.first else { return }
        throw Obstacle("\(absence); every sentinel is needed: start it, or remove it from the configuration and by SENTINEL RESET")
    }

    func requireNoFailover() throws {
        for link in links {
            let view = try link.call("SENTINEL", "MASTER", name)
            let flags = (view["flags"].text ?? "").split(separator: ",")
            let isSame = Self.endpoint(view) == master || !processID.isEmpty && view["runid"].text == processID
            guard isSame, !flags.contains("failover_in_progress"), !flags.contains("o_down") else {
                throw Obstacle("\(link.title) reports a failover of \(master); run again when that is over")
            }
        }
    }

    func replicas() throws -> [Endpoint] { try links.prefix(1).flatMap { try $0.call("SENTINEL", "REPLICAS", name).items.map(Self.endpoint) } }

    /// Returns what an operator would send to rearm the sentinels, one line for each that needs it.
    func rearmingCommands() throws -> [String] {
        try links.compactMap { link in
            let quorum = try quorum(at: link)
            return quorum.isDisarmed ? "  at \(link.endpoint): SENTINEL SET \(name) quorum \(quorum.armed)" : nil
        }
    }

    func isDisarmed() throws -> Bool { try links.contains { try quorum(at: $0).isDisarmed } }

    func disarm() throws {
        for link in links { try link.call("SENTINEL", "SET", name, "quorum", "\(try quorum(at: link).disarmed)") }
        try requireNoFailover()
    }

    /// Rearms as many sentinels as answer.
    func rearm() throws {
        var problems: [String] = []
        for link in links {
            do {
                let quorum = try quorum(at: link)
                if quorum.isDisarmed { try link.call("SENTINEL", "SET", name, "quorum", "\(quorum.armed)") }
            } catch {
                problems.append("\(error)")
            }
        }
        if let problem = problems.first { throw Obstacle("automatic failover may be off until `mastergate migrate --abort`: \(problem)") }
        try requireAll()
    }

    private func quorum(at link: ServerLink) throws -> SentinelQuorum {
        guard let value = try link.call("SENTINEL", "MASTER", name)["quorum"].wholeNumber else { throw Obstacle("\(link.title) tells no quorum") }
        return SentinelQuorum(value)
    }

    private static func endpoint(_ view: ReplyValue) -> Endpoint {
        Endpoint(host: view["ip"].text ?? "", port: UInt16(clamping: view["port"].wholeNumber ?? 0))
    }
}
