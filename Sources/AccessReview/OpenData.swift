import Access
import Settings

/// Finds data that has a password somewhere, and that other machines reach without a login.
struct OpenData {
    private let table: AccessTable
    private var settings: Settings { table.settings }

    private let resolved: ResolvedSettings
    private let dataByPool: [String: String]

    init(_ table: AccessTable, _ resolved: ResolvedSettings) {
        self.table = table
        self.resolved = resolved
        dataByPool = Dictionary(table.settings.pools.map { ($0.name, Self.data(of: $0)) }) { first, _ in first }
    }

    var gaps: [SettingsError] {
        let resp: [Entrance] = table.respEntrances.filter(table.admitsStrangers(atRESP:))
        let openKinds: Set<Entrance.Kind> = Set(table.audiences.filter(\.admitsStrangers).map(\.entrance.kind))
        let http: [Entrance] = table.httpEntrances.filter { openKinds.contains($0.kind) }
        guard !resp.isEmpty || !http.isEmpty else { return [] }
        func isWritten(_ entrance: Entrance) -> Bool { !resolved.documentedServices.contains(entrance.service.name) }
        let written: SettingsError? = gap(resp: resp.filter(isWritten), http: http.filter(isWritten), loginsByData(withDocuments: false))
        if let gap = written ?? openedLoopback(among: http.filter(isWritten)) { return [gap] }
        // A document must not stop the process, nor the other documents.
        guard let gap = gap(resp: resp, http: http, loginsByData(withDocuments: true)) ?? openedLoopback(among: http),
            !settings.client.acceptedGaps.contains(gap.key)
        else { return [] }
        return [.warning(.standard, key: gap.key, "\(gap.message). If that is meant, add \(gap.key) to client.accepted_gaps")]
    }

    /// client.password closes the HTTP ports too. With http.password alone, an open Redis port would be the next gap.
    private func gap(resp: [Entrance], http: [Entrance], _ logins: [String: String]) -> SettingsError? {
        gap(at: resp, "redis", closedBy: .clientPassword, logins)
            ?? gap(at: http, "http", closedBy: resp.isEmpty ? .httpPassword : .clientPassword, logins)
    }

    private func gap(at open: [Entrance], _ front: String, closedBy key: SettingKey, _ logins: [String: String]) -> SettingsError? {
        for entrance in open {
            guard let login = data(of: entrance.service).compactMap({ logins[$0] }).first else { continue }
            let problem: String = "other machines need no login at \(table.port(front, entrance)), although \(login) guards the same data"
            return .gap(.standard, key: key.path, "\(problem). \(cure(key))")
        }
        return nil
    }

    /// Without any guard, a port stays on loopback in place of a password. A web server undoes that.
    private func openedLoopback(among http: [Entrance]) -> SettingsError? {
        let gateway: Settings.Gateway = settings.http.gateway
        guard !http.isEmpty, settings.http.allowlist.isEmpty, gateway.forwardedAllowlist.isEmpty, gateway.acl.allowsByDefault else { return nil }
        let problem: String = "the HTTP port is set up for a web server but has no password, so every client of that server can run commands"
        return .gap(.standard, key: SettingKey.httpPassword.path, "\(problem). \(cure(.httpPassword))")
    }

    private func cure(_ key: SettingKey) -> String {
        let line: String = "Add `\(key.path): file:/run/secrets/clients`, with the password in that file"
        var exposures: [Exposure] = [settings.http.exposure, settings.http.tlsExposure]
        if key.path == SettingKey.clientPassword.path {
            exposures += [settings.listen.exposure, settings.listen.tlsExposure]
        }
        return exposures.allSatisfy { $0 == .asConfigured } ? line : "\(line). That opens a port to other machines, which needs a restart"
    }

    /// For the data of each pool that has a login anywhere, the setting of one such login.
    private func loginsByData(withDocuments: Bool) -> [String: String] {
        var logins: [String: String] = [:]
        func note(_ login: String?, for service: Settings.Service) {
            for data in data(of: service) where logins[data] == nil {
                logins[data] = login
            }
        }
        for service in settings.services where service.credentials.map({ withDocuments || !$0.isDocumented }) == true {
            note("the password of the service \(service.name)", for: service)
        }
        for pool in settings.pools where pool.routes.isEmpty && pool.redis.credentials != nil && logins[Self.data(of: pool)] == nil {
            guard withDocuments || !resolved.isDocumented(pool: pool.name) else { continue }
            logins[Self.data(of: pool)] = pool.redis.credentials == settings.redis.credentials ? "redis.password" : "\(pool.settingsPrefix).password"
        }
        let gatewayLogin: String? = gatewayLogin
        for entrance in table.httpEntrances {
            note(entrance.needsCertificate ? SettingKey.httpTLS.clientAuthority.path : gatewayLogin, for: entrance.service)
        }
        for entrance in table.respEntrances where entrance.needsCertificate {
            note(SettingKey.listenTLS.clientAuthority.path, for: entrance.service)
        }
        return logins
    }

    private var gatewayLogin: String? {
        let gateway: Settings.Gateway = settings.http.gateway
        let logins: [(name: String, isSet: Bool)] = [
            ("http.password", settings.http.credentials != nil), ("http.token", gateway.token != nil),
            ("http.read_only_token", gateway.readOnlyToken != nil), ("http.tokens", !gateway.tokens.isEmpty),
            ("a login of http.acl", gateway.acl.asksForLogins),
        ]
        return logins.first(where: \.isSet)?.name
    }

    /// A mirror holds the same data as the pool that it copies.
    private func data(of service: Settings.Service) -> [String] {
        let pool: Settings.Pool = settings.pools[service.pool]
        guard !pool.routes.isEmpty else { return [Self.data(of: pool)] }
        return pool.routes.flatMap { [$0.pool] + $0.mirrors.map(\.pool) }.compactMap { dataByPool[$0] }
    }

    /// Pools of different names can have the same servers.
    private static func data(of pool: Settings.Pool) -> String {
        switch pool.source {
        case .sentinels: "\(pool.masterName) at \(pool.sentinel.addresses.map(\.description).sorted())"
        case .fixed(let servers), .cluster(let servers): "\(servers.map(\.description).sorted())"
        case .routes: pool.name
        }
    }
}
