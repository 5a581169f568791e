import Access
import Bytes
import Gateway
import HTTPFrontend
import Settings

/// Everybody who can come to one HTTP port: each way to log in, and an address of each kind that the settings tell apart.
struct GatewayAudience {
    /// One way to log in.
    struct Login {
        static let anonymous = Login(name: "none", secret: [])

        /// Names the setting, and shows no secret.
        let name: String
        let secret: [UInt8]
        /// Its place in the file of tokens.
        var tokenIndex: Int?
    }

    /// Where a client really is.
    enum Origin {
        case unixSocket
        case direct(IPAddress)
        case behindWebServer(IPAddress)

        func isInRange(of rule: CommandRule) -> Bool {
            guard let range = rule.range else { return true }
            return address.map(range.contains) ?? false
        }

        var address: IPAddress? {
            switch self {
            case .unixSocket: nil
            case .direct(let address), .behindWebServer(let address): address
            }
        }
    }

    let entrance: Entrance
    let classes: AddressClasses
    private(set) var http: Settings.HTTP
    /// The classes of addresses that the allowlist admits.
    private(set) var directClasses: [AddressClasses.Class] = []
    /// Whether the port takes a proxy's word for the address of a client.
    private(set) var believesProxy: Bool = false
    /// The logins that the port accepts.
    let logins: [Login]
    /// The same with one token of each kind, because a file may have thousands; and a client without a login.
    let typicalLogins: [Login]

    init(at entrance: Entrance, _ http: Settings.HTTP) {
        self.entrance = entrance
        self.http = http
        let gateway: Settings.Gateway = http.gateway
        let ofRules: [CIDRRange] = gateway.access.rules.compactMap(\.range)
        let ofLists: [CIDRRange] = http.allowlist.ranges + gateway.forwardedAllowlist.ranges + gateway.trustedProxies
        classes = AddressClasses(dividedBy: ofRules + ofLists + CIDRRange.loopback)
        logins = Self.logins(entrance.service.credentials ?? http.credentials, gateway)
        var kinds: Set<String> = []
        typicalLogins =
            [.anonymous]
            + logins.filter { login in
                guard let index = login.tokenIndex else { return !login.secret.isEmpty }
                return kinds.insert(gateway.tokens[index].kindOfRights).inserted
            }
        findPeers()
    }

    /// Returns the same clients at the same port under other rules.
    func under(_ settings: Settings.HTTP) -> GatewayAudience {
        var other: GatewayAudience = self
        other.http = settings
        return other
    }

    // MARK: Addresses

    private mutating func findPeers() {
        directClasses = reachingClasses.filter { http.allowlist.contains($0.sample) }
        let hasTrustedPeer: Bool = directClasses.contains { direct in http.gateway.trustedProxies.contains { $0.contains(direct.sample) } }
        believesProxy = hasTrustedPeer || entrance.isUnixSocket && http.gateway.forwardedAllowlist.isLimiting
    }

    /// A PROXY header can name any address.
    private var reachingClasses: [AddressClasses.Class] {
        guard !http.expectsProxyHeader else { return classes.all }
        let reach: Reach = entrance.reach
        return entrance.isUnixSocket ? [] : classes.all.filter { reach.contains($0.sample) }
    }

    /// Whether the settings are those for a web server, even if its word is not taken.
    var isBehindWebServer: Bool {
        let gateway: Settings.Gateway = http.gateway
        let hasPublicName: Bool = !gateway.hosts.isEmpty && (entrance.isLoopback || entrance.isUnixSocket)
        return believesProxy || !http.expectsProxyHeader && (hasPublicName || !gateway.trustedProxies.isEmpty || !gateway.basePath.isEmpty)
    }

    var origins: [Origin] {
        let local: [Origin] = entrance.isUnixSocket ? [.unixSocket] : []
        let proxied: [Origin] = isBehindWebServer ? classes.all.map { .behindWebServer($0.sample) } : []
        return local + reachingClasses.map { .direct($0.sample) } + proxied
    }

    /// Returns the address that the gateway sees; nil if the allowlist closes the connection.
    private func address(of origin: Origin) -> ClientAddress? {
        switch origin {
        case .unixSocket: return ClientAddress(peer: nil)
        case .direct(let address): return http.allowlist.contains(address) ? ClientAddress(peer: address) : nil
        case .behindWebServer(let address) where believesProxy:
            return ClientAddress(named: [address], isOverUnixSocket: entrance.isUnixSocket && !http.expectsProxyHeader)
        case .behindWebServer where entrance.isUnixSocket: return ClientAddress(peer: nil)
        case .behindWebServer:
            let webServer: AddressClasses.Class? = directClasses.last { $0.sample.isLoopback && $0.sample.family == .v4 } ?? directClasses.last
            return webServer.map { ClientAddress(peer: $0.sample) }
        }
    }

    // MARK: Logins

    var asksForLogin: Bool { !logins.contains(where: \.secret.isEmpty) }

    private static func logins(_ credentials: Credentials?, _ gateway: Settings.Gateway) -> [Login] {
        let isOpen: Bool = credentials == nil && gateway.token == nil && gateway.readOnlyToken == nil && gateway.tokens.isEmpty
        var logins: [Login] = isOpen ? [.anonymous] : []
        for (index, password) in (credentials?.passwords ?? []).enumerated() {
            let name: String = credentials?.passwords.count == 1 ? "password" : "password \(index + 1)"
            logins.append(Login(name: name, secret: Array("\(credentials?.user ?? ""):".utf8) + password.revealedBytes))
        }
        var pairs: Set<[UInt8]> = Set(logins.map(\.secret))
        for (index, rule) in gateway.acl.rules.enumerated() {
            guard let pair = rule.login?.revealedBytes, pairs.insert(pair).inserted else { continue }
            logins.append(Login(name: "auth= of rule \(index + 1)", secret: pair))
        }
        // Webdis knows no tokens.
        guard !gateway.isWebdis else { return logins }
        for case (let name, let token?) in [("http.token", gateway.token), ("http.read_only_token", gateway.readOnlyToken)] {
            logins.append(Login(name: name, secret: login(token), tokenIndex: gateway.tokens.firstIndex { $0.secret == token }))
        }
        for (index, token) in gateway.writtenTokens.enumerated() {
            logins.append(Login(name: "token \(index + 1) of http.tokens", secret: login(token.secret), tokenIndex: index))
        }
        return logins
    }

    private static func login(_ token: Secret) -> [UInt8] { AccessToken.login(of: token.revealedBytes.span) }

    // MARK: Rights

    /// Returns the rules without those of other logins, which have no say and may be thousands.
    func rules(for login: Login) -> GatewayRules {
        var own: Settings.HTTP = http
        own.gateway.tokens = Array(http.gateway.tokens.dropFirst(login.tokenIndex ?? 0).prefix(1))
        // The gateway's own password can be shown with several user names.
        let password = { (pair: [UInt8]) in pair.drop { $0 != UInt8(ascii: ":") } }
        let rules: [CommandRule] = http.gateway.acl.rules.filter { rule in
            rule.login.map { password($0.revealedBytes) == password(login.secret) } ?? true
        }
        own.gateway.acl = CommandAccess(rules: rules, allowsByDefault: http.gateway.acl.allowsByDefault)
        return GatewayRules(own, credentials: entrance.service.credentials)
    }

    /// Returns nil if the client is not admitted.
    func trial(of login: Login, from origin: Origin, _ rules: GatewayRules) -> CommandTrial? {
        guard let address = address(of: origin) else { return nil }
        let client = GatewayClient(login: login.secret, from: address, rules)
        return client.isAccepted(by: rules) ? CommandTrial(client, rules) : nil
    }

    /// Whether a client on another machine can use data without a login.
    var admitsStrangers: Bool {
        let remote: [Origin] = origins.filter { origin in origin.address.map { !$0.isLoopback } ?? false }
        guard !asksForLogin, !entrance.needsCertificate, !remote.isEmpty else { return false }
        let rules: GatewayRules = rules(for: .anonymous)
        let commands: [SampleCommand] = SampleCommand.distinguished(by: rules).filter(\.usesData)
        return remote.contains { origin in trial(of: .anonymous, from: origin, rules).map { commands.contains(where: $0.isAllowed) } ?? false }
    }
}
