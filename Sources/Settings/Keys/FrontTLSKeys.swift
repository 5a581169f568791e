/// The TLS settings of one front end.
package struct FrontTLSKeys: Sendable {
    let address: SettingKey
    let certificate: SettingKey
    let key: SettingKey
    package let clientAuthority: SettingKey
    let clientAuthentication: SettingKey
    let strength: TLSStrengthKeys

    fileprivate init(section: String, clients: String, addressSummary: String) {
        address = SettingKey("\(section).tls_address", flag: "\(section)-tls", .listeners, default: "off", isReloadable: false, addressSummary)
        certificate = .pemFile("\(section).tls_cert", "the certificate that \(clients) get, followed by its intermediate certificates")
        key = .pemFile("\(section).tls_key", "the private key of that certificate")
        clientAuthority = .pemFile("\(section).tls_client_ca", "the CA that signs the certificates of \(clients); empty to ask for no certificates")
        clientAuthentication = SettingKey(
            "\(section).tls_client_auth", .choice(["required", "optional"]), default: "required", isReloadable: false,
            "With tls_client_ca: whether every client needs a certificate")
        strength = TLSStrengthKeys(prefix: "\(section).")
    }

    package var all: [SettingKey] { [address, certificate, key, clientAuthority, clientAuthentication] + strength.all }
}

extension SettingKey {
    package static let listenTLS = FrontTLSKeys(
        section: "listen", clients: "Redis clients", addressSummary: "Where Redis clients connect with TLS: [NAME=]address:port,... or off")
    package static let httpTLS = FrontTLSKeys(
        section: "http", clients: "HTTPS clients", addressSummary: "Where HTTPS clients connect: [NAME=]address:port,... or off")

    static func pemFile(_ path: String, _ content: String) -> SettingKey {
        SettingKey(path, .path, default: "", isReloadable: true, "PEM file with \(content)")
    }
}
