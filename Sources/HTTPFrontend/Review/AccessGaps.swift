import Access
import Gateway
import Settings

/// Finds where settings admit more HTTP clients or commands than they appear to. Such settings keep their meaning, so these are warnings.
package struct AccessGaps {
    private static let everybody: String = "`http.forwarded_allow: [\"0.0.0.0/0\", \"::/0\"]`"
    /// One of each kind, for what no rule names.
    private static let usualCommands: [String] = ["flushall", "config|set", "shutdown", "eval", "set", "append", "get", "strlen", "publish", "ping"]

    private let http: Settings.HTTP
    private let entrances: [Entrance]

    package init(_ settings: Settings) {
        http = settings.http
        // Services differ only in their passwords, and there may be thousands.
        var kinds: Set<String> = []
        entrances = settings.httpEntrances.filter { kinds.insert("\($0.isUnixSocket) \($0.isLoopback) \($0.service.credentials == nil)").inserted }
    }

    package var warnings: [String] { [unjudgedClients ?? missingPassword ?? unseenClients, liftedRule].compactMap(\.self) }

    /// The allowlist judges whoever connects, and that is the web server.
    private var unjudgedClients: String? {
        guard http.gateway.forwardedAllowlist.isEmpty, http.allowlist.isLimiting, !http.gateway.trustedProxies.isEmpty else { return nil }
        let isOpen: Bool = entrances.map { GatewayAudience(at: $0, http) }.contains { audience in
            let outsiders: [ClientAddress] = audience.classes.all.map(\.sample).filter { !http.allowlist.contains($0) }.map(audience.forwarded)
            return audience.believesProxy && audience.logins.contains { mayRun(as: $0, from: outsiders, audience) }
        }
        guard isOpen else { return nil }
        let list: String = http.allowlist.ranges.map { "\"\($0)\"" }.joined(separator: ", ")
        return "http.trusted_proxies: the allowlist judges only the web server, so it admits every client of that server. "
            + "To judge those clients too, add `http.forwarded_allow: [\(list)]`. To admit them all on purpose, add \(Self.everybody)"
    }

    /// The same, where the web server is not even asked for its clients.
    private var unseenClients: String? {
        let gateway: Settings.Gateway = http.gateway
        guard gateway.forwardedAllowlist.isEmpty, gateway.trustedProxies.isEmpty, http.allowlist.isLimiting else { return nil }
        guard entrances.contains(where: isBehindWebServer), !http.expectsProxyHeader else { return nil }
        return "http.trusted_proxies: the HTTP port is set up for a web server, and the allowlist judges only that server. To judge its clients too, "
            + "add `http.trusted_proxies: [ITS ADDRESS]` and `http.forwarded_allow: [THEIR NETWORKS]`. To admit them all on purpose, add "
            + Self.everybody
    }

    private func isBehindWebServer(_ entrance: Entrance) -> Bool {
        let gateway: Settings.Gateway = http.gateway
        let isLocal: Bool = entrance.isLoopback || entrance.isUnixSocket
        return !gateway.trustedProxies.isEmpty || !gateway.basePath.isEmpty || !gateway.hosts.isEmpty && isLocal
    }

    /// A port without a password is safe on loopback, until a web server leads there.
    private var missingPassword: String? {
        let gateway: Settings.Gateway = http.gateway
        guard gateway.forwardedAllowlist.isEmpty, http.allowlist.isEmpty || http.allowlist.isLimiting, gateway.acl.allowsByDefault else { return nil }
        let isOpen: Bool = entrances.contains { entrance in
            guard isBehindWebServer(entrance) else { return false }
            let audience = GatewayAudience(at: entrance, http)
            guard let nobody = audience.logins.first(where: \.secret.isEmpty), let anywhere = audience.classes.all.first else { return false }
            return mayRun(as: nobody, from: audience.believesProxy ? [audience.forwarded(anywhere.sample)] : audience.addresses, audience)
        }
        guard isOpen else { return nil }
        return "http.password: the HTTP port is set up for a web server but has no password, so every client of that server can run commands. "
            + "Add `http.password: file:/run/secrets/http`, with the password in that file. To admit them all on purpose, add \(Self.everybody)"
    }

    private var liftedRule: String? {
        guard http.gateway.tokenRights == nil, !http.gateway.acl.isOpen else { return nil }
        for audience in entrances.map({ GatewayAudience(at: $0, http) }) {
            let addresses: [ClientAddress] = audience.addresses
            for login in audience.logins where login.isToken {
                guard let command = liftedCommand(by: login, from: addresses, audience) else { continue }
                return "http.acl: \(login.name) may run \(command.name.uppercased()) where http.acl would refuse it. To make http.acl hold for every "
                    + "token, add `http.token_rights: narrow`. To let tokens lift it on purpose, add `http.token_rights: replace`"
            }
        }
        return nil
    }

    private func liftedCommand(by login: GatewayAudience.Login, from addresses: [ClientAddress], _ audience: GatewayAudience) -> SampleCommand? {
        var narrowed: Settings.HTTP = login.settings
        narrowed.gateway.tokenRights = .narrow
        let (rules, stricter): (GatewayRules, GatewayRules) = (audience.rules(login.settings), audience.rules(narrowed))
        let trials: [CommandTrial] = addresses.map { CommandTrial(GatewayClient(login: login.secret, from: $0, rules), rules) }
        return samples(rules).first { command in trials.contains { $0.isAllowed(command, unlike: stricter) } }
    }

    private func mayRun(as login: GatewayAudience.Login, from addresses: [ClientAddress], _ audience: GatewayAudience) -> Bool {
        let rules: GatewayRules = audience.rules(login.settings)
        // A rule that allows PING to everybody opens nothing.
        let commands: [SampleCommand] = samples(rules).filter { $0.name != "ping" }
        return addresses.contains { commands.contains(where: CommandTrial(GatewayClient(login: login.secret, from: $0, rules), rules).isAllowed) }
    }

    /// Returns the usual commands, and those that the rules name.
    private func samples(_ rules: GatewayRules) -> [SampleCommand] {
        let named: [CommandRule.CommandName] = rules.access.rules.flatMap { $0.allowed + $0.denied }.filter { $0 != .every && $0 != .administrative }
        return (Self.usualCommands + named.map(\.text)).map(SampleCommand.init)
    }
}
