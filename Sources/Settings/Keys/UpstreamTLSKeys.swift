/// The TLS settings for connections to Redis, to the sentinels, or to both.
package struct UpstreamTLSKeys: Sendable {
    let isOn: SettingKey
    let authority: SettingKey
    let certificate: SettingKey
    let key: SettingKey
    let serverName: SettingKey
    let verify: SettingKey
    let strength: TLSStrengthKeys

    /// - Parameter peers: `peer` as the owner of certificates.
    fileprivate init(prefix: String, peer: String, peers: String, note: String = "") {
        isOn = SettingKey(
            prefix + "tls", .choice(["auto", "true", "false"]), default: "auto", isReloadable: true,
            "Whether connections to \(peer) use TLS; auto means yes if a CA or a certificate is given\(note)")
        authority = .pemFile(
            prefix + "tls_ca", "the CA that signs \(peers) certificates, or a folder of such files; empty for the CAs that the system trusts")
        certificate = .pemFile(prefix + "tls_cert", "Mastergate's own certificate for \(peer), followed by its intermediate certificates")
        key = .pemFile(prefix + "tls_key", "the private key of that certificate")
        serverName = SettingKey(
            prefix + "tls_server_name", .text(.serverName), default: "", isReloadable: true,
            "The name that \(peers) certificates must have; empty for the host name that is connected to")
        verify = SettingKey(
            prefix + "tls_verify", .choice(["true", "ca", "false"]), default: "true", isReloadable: true,
            "Whether \(peers) certificates are checked; ca checks who signed them, but not their names; with false, anybody in between can read and change the data"
        )
        strength = TLSStrengthKeys(prefix: prefix)
    }

    /// The settings that can be given for Redis and the sentinels together.
    package var shareable: [SettingKey] { groups.flatMap(\.self) }
    package var all: [SettingKey] { shareable + strength.all }
    /// Those that do not turn TLS on by themselves.
    var details: [SettingKey] { [serverName, verify] + strength.all }
    fileprivate var groups: [[SettingKey]] { [[isOn], [authority], [certificate, key], [serverName], [verify]] }
}

extension SettingKey {
    package static let sentinelTLS = UpstreamTLSKeys(prefix: "sentinel.", peer: "the sentinels", peers: "the sentinels'")
    package static let redisTLS = UpstreamTLSKeys(prefix: "redis.", peer: "Redis", peers: "Redis's")
    package static let sharedTLS = UpstreamTLSKeys(
        prefix: "", peer: "Redis and the sentinels", peers: "Redis's and the sentinels'",
        note: ". The settings of redis and sentinel win over this and the next five")

    /// The settings that take the value of shared ones unless they are given. Those of one group are taken together or not at all, so that a
    /// certificate is never combined with another's key.
    static let sharedTLSGroups: [[(own: SettingKey, shared: SettingKey)]] = [redisTLS, sentinelTLS].flatMap { leg in
        zip(leg.groups, sharedTLS.groups).map { own, shared in zip(own, shared).map { (own: $0, shared: $1) } }
    }
}
