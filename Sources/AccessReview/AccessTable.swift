import Access
import Bytes
import Gateway
import Settings

/// What `check-config --access` prints: who may do what, at each port and with each way to log in.
package struct AccessTable {
    private static let heading: [String] = ["PORT", "LOGIN", "ADDRESSES", "READ", "WRITE", "ADMINISTER", "LIMITS"]
    private static let legend: String = """

        "some" means that a rule denies some of those commands, or restricts their keys or databases. To administer is to run Redis's @admin
        commands, FLUSHALL, FLUSHDB or SWAPDB; at the admin port it is to fail over, pause or reload. Redis's own ACL can refuse more.

        """

    let settings: Settings
    let respEntrances: [Entrance]
    let httpEntrances: [Entrance]
    /// The clients of one HTTP entrance of each kind.
    let audiences: [GatewayAudience]

    package init(_ settings: Settings) {
        self.settings = settings
        respEntrances = settings.respEntrances
        httpEntrances = settings.httpEntrances
        audiences = Entrance.oneOfEachKind(httpEntrances).map { GatewayAudience(at: $0, settings.http) }
    }

    /// Returns whether a client on another machine needs no login to Mastergate.
    func admitsStrangers(atRESP entrance: Entrance) -> Bool {
        let listen: Settings.Listen = settings.listen
        let isReachable: Bool = listen.expectsProxyHeader || !entrance.isLoopback && !entrance.isUnixSocket
        return isReachable && listen.allowlist.admitsOtherMachines && !hasPassword(atRESP: entrance) && !entrance.needsCertificate
    }

    private func hasPassword(atRESP entrance: Entrance) -> Bool { (entrance.service.credentials ?? settings.listen.credentials) != nil }

    package var text: String {
        let rows: [[String]] = [Self.heading] + respEntrances.flatMap(respRows) + httpEntrances.flatMap(httpRows) + sentinelRows + adminRows
        let cells: [[String]] = rows.map { $0.map { VisibleText.escaped($0, keepingLines: false) } }
        return AlignedColumns.lines(cells).joined(separator: "\n") + "\n" + Self.legend
    }

    /// Mastergate has no rules for Redis clients: whoever comes in has the rights of a Redis user.
    private func respRows(_ entrance: Entrance) -> [[String]] {
        let listen: Settings.Listen = settings.listen
        let hasPassword: Bool = hasPassword(atRESP: entrance)
        let addresses: String = Self.addresses(listen.allowlist, at: entrance.addresses, trustsHeader: listen.expectsProxyHeader)
        let user: String = settings.pools[entrance.service.pool].redis.credentials?.user ?? "default"
        let logins: [(name: String, user: String)] = hasPassword ? [("password", user)] : [("none", user), ("AUTH at Redis", "their own")]
        return logins.map { [port("redis", entrance), Self.login($0.name, entrance), addresses, "yes", "yes", "yes", "user=\($0.user)"] }
    }

    private func httpRows(_ entrance: Entrance) -> [[String]] {
        let audience = GatewayAudience(at: entrance, settings.http)
        let rows: [[String]] = audience.logins.flatMap { login -> [[String]] in
            let rules: GatewayRules = audience.rules(for: login)
            let rights: (GatewayAudience.Origin) -> ClientRights? = { audience.trial(of: login, from: $0, rules).map(ClientRights.init) }
            var groups: [(addresses: String, rights: ClientRights)] = []
            if entrance.isUnixSocket, let local = rights(.unixSocket) { groups.append(("the socket's file mode", local)) }
            groups += Self.grouped(audience.directClasses, audience.classes) { rights(.direct($0)) }
            if audience.believesProxy {
                groups += Self.grouped(audience.classes.all, audience.classes) { rights(.behindWebServer($0)) }.map { ("proxied: " + $0, $1) }
            }
            return groups.map { addresses, rights in
                let limits: String = rights.limits.isEmpty ? "-" : rights.limits.joined(separator: ", ")
                let extents: [String] = [rights.read, rights.write, rights.administer].map(\.rawValue)
                return [port("http", entrance), Self.login(login.name, entrance), addresses] + extents + [limits]
            }
        }
        return rows.isEmpty ? [[port("http", entrance), "no login works", "nobody", "no", "no", "no", "-"]] : rows
    }

    private var sentinelRows: [[String]] {
        let listen: Settings.Listen = settings.listen
        let bound: [ListenAddress] = listen.effectiveSentinelAddresses
        guard !bound.isEmpty else { return [] }
        let login: String = listen.sentinelPassword == nil ? "none" : "password"
        return [["sentinel " + Self.text(bound), login, Self.addresses(listen.allowlist, at: bound), "no", "no", "no", "tells an address"]]
    }

    private var adminRows: [[String]] {
        let admin: Settings.Admin = settings.admin
        let bound: [ListenAddress] = admin.effectiveAddresses
        guard !bound.isEmpty else { return [] }
        let classes = AddressClasses(dividedBy: admin.allowlist.ranges + admin.commandRanges + CIDRRange.loopback)
        let known: [AddressClasses.Class] = Self.admitted(by: admin.allowlist, at: bound, classes)
        var groups: [(login: String, addresses: String, mayCommand: Bool)] = Self.grouped(known, classes, by: admin.takesCommands)
            .map { ("none", $0, $1) }
        if admin.token != nil, !groups.allSatisfy(\.mayCommand) {
            groups.append(("admin.token", classes.text(of: known), true))
        }
        return groups.map { ["admin " + Self.text(bound), $0.login, $0.addresses, "no", "no", $0.mayCommand ? "yes" : "no", "reads the status"] }
    }

    /// Returns the addresses that have the same rights, in words. Those for which `rights` returns nil are left out.
    private static func grouped<Rights: Equatable>(_ given: [AddressClasses.Class], _ classes: AddressClasses, by rights: (IPAddress) -> Rights?)
        -> [(addresses: String, rights: Rights)]
    {
        var groups: [(members: [AddressClasses.Class], rights: Rights)] = []
        for member in given {
            guard let own = rights(member.sample) else { continue }
            if let index = groups.firstIndex(where: { $0.rights == own }) {
                groups[index].members.append(member)
            } else {
                groups.append(([member], own))
            }
        }
        return groups.map { (classes.text(of: $0.members), $0.rights) }
    }

    private static func admitted(by allowlist: Allowlist, at bound: [ListenAddress], _ classes: AddressClasses) -> [AddressClasses.Class] {
        let reach = Reach(of: bound)
        return classes.all.filter { allowlist.contains($0.sample) && reach.contains($0.sample) }
    }

    /// - Parameter trustsHeader: whether a PROXY header names the client, who can then be anywhere.
    private static func addresses(_ allowlist: Allowlist, at bound: [ListenAddress], trustsHeader: Bool = false) -> String {
        guard trustsHeader || bound.allSatisfy({ $0.endpoint.unixPath == nil }) else { return "the socket's file mode" }
        let classes = AddressClasses(dividedBy: allowlist.ranges + CIDRRange.loopback)
        let members: [AddressClasses.Class] = admitted(by: allowlist, at: trustsHeader ? [] : bound, classes)
        return members.isEmpty ? "nobody" : classes.text(of: members)
    }

    func port(_ kind: String, _ entrance: Entrance) -> String {
        let service: String = settings.services.count > 1 ? " (\(entrance.isChosenByName ? "by name: " : "")\(entrance.service.name))" : ""
        return "\(kind)\(entrance.tls == nil ? "" : "s") \(Self.text(entrance.addresses))\(service)"
    }

    private static func text(_ addresses: [ListenAddress]) -> String { addresses.map(\.endpoint.description).joined(separator: ",") }

    private static func login(_ name: String, _ entrance: Entrance) -> String {
        guard entrance.needsCertificate else { return name }
        return name == "none" ? "certificate" : "certificate and \(name)"
    }
}
