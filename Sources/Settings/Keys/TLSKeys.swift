extension SettingKey {
    package static let sentinelTLS = upstreamTLS("sentinel.tls", "the sentinels")
    package static let sentinelTLSCA = upstreamTLSCA("sentinel.tls_ca", "the sentinels'")
    package static let sentinelTLSCert = upstreamTLSCert("sentinel.tls_cert", "the sentinels")
    package static let sentinelTLSKey = privateKey("sentinel.tls_key")
    package static let sentinelTLSServerName = upstreamTLSServerName("sentinel.tls_server_name", "the sentinels'")
    package static let sentinelTLSVerify = upstreamTLSVerify("sentinel.tls_verify", "the sentinels'")

    static let sentinelTLSKeys: [SettingKey] = [
        sentinelTLS, sentinelTLSCA, sentinelTLSCert, sentinelTLSKey, sentinelTLSServerName, sentinelTLSVerify,
        sentinelTLSMinVersion, sentinelTLSCiphers, sentinelTLSCiphersuites,
    ]

    package static let redisTLS = upstreamTLS("redis.tls", "Redis")
    package static let redisTLSCA = upstreamTLSCA("redis.tls_ca", "Redis's")
    package static let redisTLSCert = upstreamTLSCert("redis.tls_cert", "Redis")
    package static let redisTLSKey = privateKey("redis.tls_key")
    package static let redisTLSServerName = upstreamTLSServerName("redis.tls_server_name", "Redis's")
    package static let redisTLSVerify = upstreamTLSVerify("redis.tls_verify", "Redis's")

    package static let redisTLSKeys: [SettingKey] = [
        redisTLS, redisTLSCA, redisTLSCert, redisTLSKey, redisTLSServerName, redisTLSVerify,
        redisTLSMinVersion, redisTLSCiphers, redisTLSCiphersuites,
    ]

    package static let listenTLSAddress = SettingKey(
        "listen.tls_address", flag: "listen-tls", .listeners, default: "off", isReloadable: false,
        "Where Redis clients connect with TLS: [NAME=]address:port,... or off")
    package static let listenTLSCert = frontTLSCert("listen.tls_cert", "Redis clients")
    package static let listenTLSKey = privateKey("listen.tls_key")
    package static let listenTLSClientCA = frontTLSClientCA("listen.tls_client_ca", "Redis clients")
    package static let listenTLSClientAuth = frontTLSClientAuth("listen.tls_client_auth")

    static let listenTLSKeys: [SettingKey] = [
        listenTLSAddress, listenTLSCert, listenTLSKey, listenTLSClientCA, listenTLSClientAuth,
        listenTLSMinVersion, listenTLSCiphers, listenTLSCiphersuites,
    ]

    package static let httpTLSAddress = SettingKey(
        "http.tls_address", flag: "http-tls", .listeners, default: "off", isReloadable: false,
        "Where HTTPS clients connect: [NAME=]address:port,... or off")
    package static let httpTLSCert = frontTLSCert("http.tls_cert", "HTTPS clients")
    package static let httpTLSKey = privateKey("http.tls_key")
    package static let httpTLSClientCA = frontTLSClientCA("http.tls_client_ca", "HTTPS clients")
    package static let httpTLSClientAuth = frontTLSClientAuth("http.tls_client_auth")

    package static let httpTLSKeys: [SettingKey] = [
        httpTLSAddress, httpTLSCert, httpTLSKey, httpTLSClientCA, httpTLSClientAuth,
        httpTLSMinVersion, httpTLSCiphers, httpTLSCiphersuites,
    ]

    private static func frontTLSCert(_ path: String, _ peers: String) -> SettingKey {
        SettingKey(
            path, .path, default: "", isReloadable: true, "PEM file with the certificate that \(peers) get, followed by its intermediate certificates"
        )
    }

    private static func frontTLSClientCA(_ path: String, _ peers: String) -> SettingKey {
        SettingKey(
            path, .path, default: "", isReloadable: true,
            "PEM file with the CA that signs the certificates of \(peers); empty to ask for no certificates")
    }

    private static func frontTLSClientAuth(_ path: String) -> SettingKey {
        SettingKey(
            path, .choice(["required", "optional"]), default: "required", isReloadable: false,
            "With tls_client_ca: whether every client needs a certificate")
    }

    private static func upstreamTLS(_ path: String, _ peer: String) -> SettingKey {
        SettingKey(
            path, .choice(["auto", "true", "false"]), default: "auto", isReloadable: true,
            "Whether connections to \(peer) use TLS; auto means yes if a CA or a certificate is given")
    }

    static func upstreamTLSCA(_ path: String, _ peers: String) -> SettingKey {
        SettingKey(
            path, .path, default: "", isReloadable: true,
            "PEM file with the CA that signs \(peers) certificates, or a folder of such files; empty for the CAs that the system trusts")
    }

    static func upstreamTLSCert(_ path: String, _ peer: String) -> SettingKey {
        SettingKey(
            path, .path, default: "", isReloadable: true,
            "PEM file with Mastergate's own certificate for \(peer), followed by its intermediate certificates")
    }

    static func upstreamTLSServerName(_ path: String, _ peers: String) -> SettingKey {
        SettingKey(
            path, .text(.serverName), default: "", isReloadable: true,
            "The name that \(peers) certificates must have; empty for the host name that is connected to")
    }

    static func upstreamTLSVerify(_ path: String, _ peers: String) -> SettingKey {
        SettingKey(
            path, .choice(["true", "ca", "false"]), default: "true", isReloadable: true,
            "Whether \(peers) certificates are checked; ca checks who signed them, but not their names; with false, anybody in between can read and change the data"
        )
    }

    static func privateKey(_ path: String) -> SettingKey {
        SettingKey(path, .path, default: "", isReloadable: true, "PEM file with the private key of that certificate")
    }
}
