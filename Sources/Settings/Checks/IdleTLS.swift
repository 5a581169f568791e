/// Finds the settings of TLS that have no effect, so that passwords and data travel in the clear.
struct IdleTLS {
    /// The settings for the connections to one kind of server.
    private struct Leg {
        let switchKey: SettingKey
        /// Those that do not turn TLS on by themselves.
        let details: [SettingKey]

        static let redis: Leg = Leg(
            switchKey: .redisTLS, details: [.redisTLSServerName, .redisTLSVerify, .redisTLSMinVersion, .redisTLSCiphers, .redisTLSCiphersuites])
        static let sentinel: Leg = Leg(
            switchKey: .sentinelTLS,
            details: [.sentinelTLSServerName, .sentinelTLSVerify, .sentinelTLSMinVersion, .sentinelTLSCiphers, .sentinelTLSCiphersuites])
    }

    private let resolved: ResolvedSettings
    private(set) var refusals: [SettingsError] = []

    init(_ settings: Settings, _ resolved: ResolvedSettings) {
        self.resolved = resolved
        // Half a pair of files is an error of its own.
        checkPort(.listenTLSAddress, among: [.listenTLSClientCA] + (settings.listen.tls == nil ? [] : [.listenTLSCert]), example: ":6380")
        checkPort(.httpTLSAddress, among: [.httpTLSClientCA] + (settings.http.tls == nil ? [] : [.httpTLSCert]), example: ":7443")
        for pool in settings.pools where pool.routes.isEmpty && !resolved.isDocumented(pool: pool.name) {
            let hasOnlySockets: Bool = !pool.source.servers.isEmpty && pool.source.servers.allSatisfy { $0.unixPath != nil }
            if pool.redis.tls == nil, !hasOnlySockets { check(.redis, of: pool) }
            if pool.source == .sentinels, pool.sentinel.tls == nil { check(.sentinel, of: pool) }
        }
    }

    private mutating func checkPort(_ address: SettingKey, among keys: [SettingKey], example: String) {
        guard resolved[address].listeners.isEmpty, let key = keys.first(where: { resolved.text($0) != nil }) else { return }
        let message: String =
            "no port uses TLS, so clients come in the clear and without a certificate. Add `\(address.path): \"\(example)\"`, or remove this line"
        refusals.append(.refusal(resolved.source(of: key), key: key.path, message))
    }

    private mutating func check(_ leg: Leg, of pool: Settings.Pool) {
        let values: ResolvedSettings = pool.isDescribed ? resolved.ofPool(pool.name) : resolved
        func isWritten(_ key: SettingKey) -> Bool { values.isChanged(key) || values.isSet(key) && !resolved.isPrinted && !values[key].text.isEmpty }
        guard values[leg.switchKey].text == "auto", let key = leg.details.first(where: isWritten) else { return }
        let ownPath: String = leg.switchKey.path == SettingKey.redisTLS.path ? "tls" : leg.switchKey.path
        let path: String = pool.isDescribed ? "pools.\(pool.name).\(ownPath)" : leg.switchKey.path
        let message: String =
            "TLS is off, so anybody on the network can read the password and the data. Add `\(path): true`, or `\(path): false` if that is meant"
        let refusal: SettingsError = .refusal(values.source(of: key), key: values.path(of: key), message)
        if !refusals.contains(refusal) { refusals.append(refusal) }
    }
}
