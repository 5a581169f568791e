import Access
import Gateway
import Settings

/// Compares the access table with the one without each written guard, and with the one in which that guard holds for everybody.
struct IdleGuards {
    /// The settings that make one guard, and the lines that put the guard in force.
    private static let cures: [(keys: [SettingKey], cure: String)] = [
        ([.clientPassword, .clientPasswords], "it needs a port without http.password or a service's own password, which take its place"),
        ([.httpPassword, .httpPasswords], "it needs a port in http.address whose service has no password of its own"),
        ([.httpToken], tokenCure),
        ([.httpReadOnlyToken], tokenCure),
        ([.httpTokens], tokenCure),
        ([.clientAllow], "it needs a port that other machines reach, without listen.allow or http.allow, which take its place"),
        ([.listenAllow], "it needs a port that other machines reach, such as `listen.address: \":6379\"`"),
        ([.httpAllow], "it needs a port that other machines reach, such as `http.address: \":7379\"`"),
        ([.httpForwardedAllow], "it needs a port in http.address, and an allowlist that admits the addresses of http.trusted_proxies"),
        ([.listenTLSClientCA], "it needs a port with TLS, such as `listen.tls_address: \":6380\"`"),
        ([.httpTLSClientCA], "it needs a port with TLS, such as `http.tls_address: \":7443\"`"),
        ([.listenSentinelPassword], "it needs `listen.sentinel: \":26379\"`. The password of your own sentinels belongs in sentinel.password"),
        ([.adminAllow], "it needs a port that other machines reach, such as `admin.address: \":9379\"`"),
        ([.adminToken], "it needs a port in admin.address, and clients outside admin.commands_allow"),
    ]
    private static let tokenCure: String = "it needs a port in http.address, `http.dialect: mastergate`, and a secret that no other token has"
    static let problem: String = "changes nothing in who may do what"

    private let loaded: LoadedSettings
    private let table: AccessTable
    private var settings: Settings { loaded.settings }

    init(_ loaded: LoadedSettings, _ table: AccessTable) {
        self.loaded = loaded
        self.table = table
    }

    var gaps: [SettingsError] {
        let ofSettings: [SettingsError?] = [unjudgedClients, writingReader] + Self.cures.map(gap)
        return ofSettings.compactMap(\.self) + IdleRules(loaded, table.audiences).gaps + unreachedServices
    }

    private func gap(_ keys: [SettingKey], cure: String) -> SettingsError? {
        guard let key = keys.first(where: loaded.isWritten), !admitsEverybody(key), !table.differs(under: loaded.fronts(without: keys)) else {
            return nil
        }
        return .gap(loaded.resolved.source(of: key), key: key.path, "\(Self.problem). Unless another guard does the same, \(cure)")
    }

    /// Returns whether the operator has said that the setting is no guard.
    private func admitsEverybody(_ key: SettingKey) -> Bool {
        switch key.path {
        case SettingKey.listenTLSClientCA.path: settings.listen.tls?.clientAuthentication == .optional
        case SettingKey.httpTLSClientCA.path: settings.http.tls?.clientAuthentication == .optional
        default: key.type == .ranges && !loaded.allowlist(key).isLimiting
        }
    }

    /// The allowlist judges whoever connects, and that may be a web server.
    private var unjudgedClients: SettingsError? {
        let http: Settings.HTTP = settings.http
        guard http.allowlist.isLimiting, http.gateway.forwardedAllowlist.isEmpty else { return nil }
        var enforced: Settings.HTTP = http
        enforced.gateway.forwardedAllowlist = http.allowlist
        enforced.gateway.trustedProxies = CIDRRange.everything
        let behindWebServer: [GatewayAudience] = table.audiences.filter(\.isBehindWebServer)
        guard behindWebServer.contains(where: { RightsComparison($0, with: enforced).excess != nil }) else { return nil }
        let trust: String = http.gateway.trustedProxies.isEmpty ? "`http.trusted_proxies: [ITS ADDRESS]` and " : ""
        let list: String = http.allowlist.ranges.map { "\"\($0)\"" }.joined(separator: ", ")
        return .gap(
            .standard, key: SettingKey.httpTrustedProxies.path,
            "the allowlist judges only the web server, so it admits every client of that server. "
                + "To judge those clients too, add \(trust)`http.forwarded_allow: [\(list)]`")
    }

    /// Sent as the password, the same secret may write.
    private var writingReader: SettingsError? {
        let gateway: Settings.Gateway = settings.http.gateway
        guard let token = gateway.readOnlyToken,
            [settings.http.credentials, settings.listen.credentials].contains(where: { $0?.passwords.contains(token) ?? false })
        else { return nil }
        let key: SettingKey = .httpReadOnlyToken
        return .gap(loaded.resolved.source(of: key), key: key.path, "is also a password, which may write. Give the token a secret of its own")
    }

    private var unreachedServices: [SettingsError] {
        let reached: Set<String> = Set((table.respEntrances + table.httpEntrances).map(\.service.name))
        return settings.services.compactMap { service in
            guard let credentials = service.credentials, !credentials.isDocumented, !reached.contains(service.name) else { return nil }
            let cure: String = "Give the service a port, such as \(service.name)=:6380 in listen.address"
            return .gap(.standard, key: "services.\(service.name).client.password", "\(Self.problem). \(cure)")
        }
    }
}
