import Bytes
import Migration
import RESP
import Sentinel
import Settings

/// The sentinels of one master: the configured ones, and those that they know.
final class SentinelGroup {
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
        var endpoints = connector.pool.sentinel.addresses.map { (endpoint: $0, id: "") }
        var ids: Set<String> = []
        var views: [ReplyValue] = []
        for index in 0..<Self.sentinelsMax where index < endpoints.count && !ids.contains(endpoints[index].id) {
            do {
                let link = try connector.sentinel(endpoints[index].endpoint)
                guard let id = try link.call("SENTINEL", "MYID").text, ids.insert(id).inserted else { continue }
                views.append(try link.call("SENTINEL", "MASTER", name))
                for peer in try link.call("SENTINEL", "SENTINELS", name).items {
                    let endpoint = Self.endpoint(peer)
                    if !endpoints.contains(where: { $0.endpoint == endpoint }) { endpoints.append((endpoint, peer["runid"].text ?? "")) }
                }
                links.append(link)
            } catch {
                absences.append("\(error)")
            }
        }
        let newest = views.max { $0["config-epoch"].wholeNumber ?? 0 < $1["config-epoch"].wholeNumber ?? 0 }
        guard let newest else { throw Obstacle(absences.joined(separator: "; ")) }
        master = Self.endpoint(newest)
        processID = newest["runid"].text ?? ""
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
