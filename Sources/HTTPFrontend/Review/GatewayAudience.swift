import Access
import Bytes
import Gateway
import Settings

/// Everybody who can come in at one HTTP port: each way to log in, and an address of each kind that the settings tell apart.
package struct GatewayAudience {
    /// One way to log in.
    package struct Login {
        /// Names the setting, and shows no secret.
        package let name: String
        let secret: [UInt8]
        /// The settings without the other tokens of the file, which have no say and may be thousands.
        let settings: Settings.HTTP

        var isToken: Bool { AccessToken.isToken(secret) }
    }

    package let classes: AddressClasses
    private let http: Settings.HTTP
    private let entrance: Entrance

    package init(at entrance: Entrance, _ http: Settings.HTTP) {
        self.entrance = entrance
        self.http = http
        let gateway: Settings.Gateway = http.gateway
        let ofRules: [CIDRRange] = gateway.access.rules.compactMap(\.range)
        let ofLists: [CIDRRange] = http.allowlist.ranges + gateway.forwardedAllowlist.ranges + gateway.trustedProxies
        classes = AddressClasses(dividedBy: ofRules + ofLists + CIDRRange.loopback)
    }

    /// The classes of addresses from which clients can connect. A PROXY header can name any address.
    package var directClasses: [AddressClasses.Class] {
        guard !entrance.isUnixSocket || http.expectsProxyHeader else { return [] }
        return classes.all.filter { http.allowlist.contains($0.sample) && ($0.sample.isLoopback || !entrance.isLoopback || http.expectsProxyHeader) }
    }

    /// Whether the port takes a proxy's word for the address of a client.
    package var believesProxy: Bool {
        if entrance.isUnixSocket, http.gateway.forwardedAllowlist.isLimiting { return true }
        return directClasses.contains { direct in http.gateway.trustedProxies.contains { $0.contains(direct.sample) } }
    }

    package func forwarded(_ address: IPAddress) -> ClientAddress {
        ClientAddress(named: [address], isOverUnixSocket: entrance.isUnixSocket && !http.expectsProxyHeader)
    }

    /// One address of each kind.
    var addresses: [ClientAddress] {
        (entrance.isUnixSocket ? [ClientAddress(peer: nil)] : []) + directClasses.map { ClientAddress(peer: $0.sample) }
            + (believesProxy ? classes.all.map { forwarded($0.sample) } : [])
    }

    package var logins: [Login] {
        let gateway: Settings.Gateway = http.gateway
        let credentials: Credentials? = entrance.service.credentials ?? http.credentials
        let common: Settings.HTTP = settings(keeping: Array(gateway.tokens.prefix(1)))
        var logins: [Login] = []
        if credentials == nil, gateway.token == nil, gateway.readOnlyToken == nil, gateway.tokens.isEmpty {
            logins.append(Login(name: "none", secret: [], settings: common))
        }
        for (index, password) in (credentials?.passwords ?? []).enumerated() {
            let name: String = credentials?.passwords.count == 1 ? "password" : "password \(index + 1)"
            logins.append(Login(name: name, secret: Array("\(credentials?.user ?? ""):".utf8) + password.revealedBytes, settings: common))
        }
        for (index, rule) in gateway.acl.rules.enumerated() {
            guard let pair = rule.login?.revealedBytes, !logins.contains(where: { $0.secret == pair }) else { continue }
            logins.append(Login(name: "auth= of rule \(index + 1)", secret: pair, settings: common))
        }
        // Webdis knows no tokens.
        guard !gateway.isWebdis else { return logins }
        for case (let name, let token?) in [("http.token", gateway.token), ("http.read_only_token", gateway.readOnlyToken)] {
            let twins: [AccessToken] = gateway.tokens.filter { $0.secret == token }
            logins.append(Login(name: name, secret: Self.login(token), settings: twins.isEmpty ? common : settings(keeping: twins)))
        }
        for (index, token) in gateway.writtenTokens.enumerated() {
            logins.append(Login(name: "token \(index + 1) of http.tokens", secret: Self.login(token.secret), settings: settings(keeping: [token])))
        }
        return logins
    }

    /// Returns a function that tells the rights of `login` at an address; nil if the client is not admitted.
    package func rights(of login: Login) -> (ClientAddress) -> ClientRights? {
        let rules: GatewayRules = rules(login.settings)
        return { address in
            address.isAdmitted(by: rules) ? ClientRights(of: GatewayClient(login: login.secret, from: address, rules), rules) : nil
        }
    }

    func rules(_ settings: Settings.HTTP) -> GatewayRules { GatewayRules(settings, credentials: entrance.service.credentials) }

    private func settings(keeping tokens: [AccessToken]) -> Settings.HTTP {
        var settings: Settings.HTTP = http
        settings.gateway.tokens = tokens
        return settings
    }

    private static func login(_ token: Secret) -> [UInt8] { AccessToken.login(of: token.revealedBytes.span) }
}
