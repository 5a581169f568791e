/// Finds the settings of TLS that have no effect, so that passwords and data travel in the clear.
struct IdleTLS {
    private let resolved: ResolvedSettings
    private(set) var refusals: [SettingsError] = []

    init(_ settings: Settings, _ resolved: ResolvedSettings) {
        self.resolved = resolved
        // Half a pair of files is an error of its own.
        checkPort(
            .listenTLS.address, among: [.listenTLS.clientAuthority] + (settings.listen.tls == nil ? [] : [.listenTLS.certificate]), example: ":6380")
        checkPort(.httpTLS.address, among: [.httpTLS.clientAuthority] + (settings.http.tls == nil ? [] : [.httpTLS.certificate]), example: ":7443")
        for pool in settings.pools where pool.routes.isEmpty && !resolved.isDocumented(pool: pool.name) {
            let hasOnlySockets: Bool = !pool.source.servers.isEmpty && pool.source.servers.allSatisfy { $0.unixPath != nil }
            if pool.redis.tls == nil, !hasOnlySockets { check(SettingKey.redisTLS, of: pool) }
            if pool.source == .sentinels, pool.sentinel.tls == nil { check(SettingKey.sentinelTLS, of: pool) }
        }
    }

    private mutating func checkPort(_ address: SettingKey, among keys: [SettingKey], example: String) {
        guard resolved[address].listeners.isEmpty, let key = keys.first(where: { resolved.text($0) != nil }) else { return }
        let message: String =
            "no port uses TLS, so clients come in the clear and without a certificate. Add `\(address.path): \"\(example)\"`, or remove this line"
        refusals.append(.refusal(resolved.source(of: key), key: key.path, message))
    }

    private mutating func check(_ leg: UpstreamTLSKeys, of pool: Settings.Pool) {
        let values: ResolvedSettings = pool.isDescribed ? resolved.ofPool(pool.name) : resolved
        func isWritten(_ key: SettingKey) -> Bool { values.isChanged(key) || values.isSet(key) && !resolved.isPrinted && !values[key].text.isEmpty }
        guard values[leg.isOn].text == "auto", let key = leg.details.first(where: isWritten) else { return }
        let ownPath: String = leg.isOn.path == SettingKey.redisTLS.isOn.path ? "tls" : leg.isOn.path
        let path: String = pool.isDescribed ? "pools.\(pool.name).\(ownPath)" : leg.isOn.path
        let message: String =
            "TLS is off, so anybody on the network can read the password and the data. Add `\(path): true`, or `\(path): false` if that is meant"
        let refusal: SettingsError = .refusal(values.source(of: key), key: values.path(of: key), message)
        if !refusals.contains(refusal) { refusals.append(refusal) }
    }
}
