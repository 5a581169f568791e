/// The TLS settings for Redis and the sentinels together.
extension SettingKey {
    package static let tls: SettingKey = SettingKey(
        "tls", .choice(["auto", "true", "false"]), default: "auto", isReloadable: true,
        "Whether connections to Redis and the sentinels use TLS; auto means yes if a CA or a certificate is given. The settings of redis and sentinel win over this and the next five"
    )
    package static let tlsCA: SettingKey = upstreamTLSCA("tls_ca", "Redis's and the sentinels'")
    package static let tlsCert: SettingKey = upstreamTLSCert("tls_cert", "Redis and the sentinels")
    package static let tlsKey: SettingKey = privateKey("tls_key")
    package static let tlsServerName: SettingKey = upstreamTLSServerName("tls_server_name", "Redis's and the sentinels'")
    package static let tlsVerify: SettingKey = upstreamTLSVerify("tls_verify", "Redis's and the sentinels'")

    package static let sharedTLSKeys: [SettingKey] = [tls, tlsCA, tlsCert, tlsKey, tlsServerName, tlsVerify]

    /// The settings that take the value of shared ones unless they are given. Those of one group are taken together or not at all, so that a
    /// certificate is never combined with another's key.
    static let sharedTLSGroups: [[(own: SettingKey, shared: SettingKey)]] = [
        [(redisTLS, tls)], [(redisTLSCA, tlsCA)], [(redisTLSCert, tlsCert), (redisTLSKey, tlsKey)],
        [(redisTLSServerName, tlsServerName)], [(redisTLSVerify, tlsVerify)],
        [(sentinelTLS, tls)], [(sentinelTLSCA, tlsCA)], [(sentinelTLSCert, tlsCert), (sentinelTLSKey, tlsKey)],
        [(sentinelTLSServerName, tlsServerName)], [(sentinelTLSVerify, tlsVerify)],
    ]
}
