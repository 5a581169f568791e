import Access

extension Settings {
    /// Returns the user names of all configured logins, for ``userNames``.
    func collectUserNames() -> Set<[UInt8]> {
        let logins: [Credentials?] = [listen.credentials, http.credentials] + services.map(\.credentials) + pools.map(\.redis.credentials)
        let rules: [CommandRule] = http.gateway.access.rules
        let pairs: [[UInt8]] = http.gateway.acl.rules.compactMap { $0.login?.revealedBytes }
        let ofRules: [[UInt8]] = pairs.map { Array($0.prefix { $0 != UInt8(ascii: ":") }) } + rules.compactMap { $0.redisUser?.name }
        return Set((["", "default"] + logins.compactMap { $0?.user }).map { Array($0.utf8) } + ofRules)
    }
}
