/// The settings for the TLS versions and ciphers of one kind of connection.
struct TLSStrengthKeys: Sendable {
    let minVersion: SettingKey
    let ciphers: SettingKey
    let suites: SettingKey

    init(prefix: String) {
        minVersion = SettingKey(
            prefix + "tls_min_version", .choice(["1.2", "1.3"]), default: "1.2", isReloadable: false, "The oldest TLS version that is accepted")
        ciphers = SettingKey(
            prefix + "tls_ciphers", .text(.other), default: "ECDHE+AESGCM:ECDHE+CHACHA20", isReloadable: false,
            "Ciphers of TLS 1.2, as OpenSSL lists them; by default those with forward secrecy and authenticated encryption")
        suites = SettingKey(
            prefix + "tls_ciphersuites", .text(.other), default: "", isReloadable: false,
            "Cipher suites of TLS 1.3, as OpenSSL lists them; empty for OpenSSL's own")
    }

    var all: [SettingKey] { [minVersion, ciphers, suites] }
}
