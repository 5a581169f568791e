extension Settings {
    /// A certificate and its private key.
    package struct TLSIdentity: Sendable, Equatable {
        /// PEM files.
        package var certificatePath: String
        package var keyPath: String
    }

    /// The TLS versions and ciphers for one kind of connection.
    package struct TLSStrength: Sendable, Equatable {
        /// Whether TLS 1.2 is refused.
        package var isModernOnly = false
        /// OpenSSL's cipher lists for TLS 1.2 and TLS 1.3; empty for OpenSSL's default.
        package var ciphers = SettingKey.listenTLS.strength.ciphers.defaultText
        package var ciphersuites = ""
    }

    /// TLS for connections to Redis or the sentinels.
    package struct UpstreamTLS: Sendable, Equatable {
        /// A PEM file; nil for the authorities that the system trusts.
        package var authorityPath: String?
        package var identity: TLSIdentity?
        /// The name that certificates must carry; nil for the host connected to.
        package var serverName: String?
        package var verifiesPeer: Bool
        /// Whether a certificate that is checked must also carry the server's name.
        package var verifiesName: Bool = true
        package var strength = TLSStrength()
    }

    /// TLS for connections from clients.
    package struct FrontTLS: Sendable, Equatable {
        package enum ClientAuthentication: String, Sendable {
            case required
            case optional
        }

        package var identity: TLSIdentity
        /// PEM file of the authorities that sign clients' certificates; nil if none are requested.
        package var clientAuthorityPath: String?
        package var clientAuthentication: ClientAuthentication
        package var strength = TLSStrength()

        package var requiresClientCertificate: Bool { clientAuthorityPath != nil && clientAuthentication == .required }
    }
}

extension Settings.FrontTLS {
    /// Nil without a certificate.
    init?(_ values: ResolvedSettings, _ keys: FrontTLSKeys) {
        guard let identity = Settings.TLSIdentity(values, certificate: keys.certificate, key: keys.key) else { return nil }
        self.identity = identity
        clientAuthorityPath = values.text(keys.clientAuthority)
        clientAuthentication = ClientAuthentication(rawValue: values[keys.clientAuthentication].text) ?? .required
        strength = Settings.TLSStrength(values, keys.strength)
    }
}

extension Settings.TLSStrength {
    fileprivate init(_ values: ResolvedSettings, _ keys: TLSStrengthKeys) {
        self.init(isModernOnly: values[keys.minVersion].text == "1.3", ciphers: values[keys.ciphers].text, ciphersuites: values[keys.suites].text)
    }
}

extension Settings.TLSIdentity {
    /// Nil if either setting is empty, which the validation reports.
    init?(_ values: ResolvedSettings, certificate: SettingKey, key: SettingKey) {
        guard let certificatePath = values.text(certificate), let keyPath = values.text(key) else { return nil }
        self.init(certificatePath: certificatePath, keyPath: keyPath)
    }
}

extension Settings.UpstreamTLS {
    /// Nil for plain connections.
    init?(_ values: ResolvedSettings, _ keys: UpstreamTLSKeys) {
        let isImplied: Bool = values.text(keys.authority) != nil || values.text(keys.certificate) != nil
        guard Bool(values[keys.isOn].text) ?? isImplied else { return nil }
        authorityPath = values.text(keys.authority)
        identity = Settings.TLSIdentity(values, certificate: keys.certificate, key: keys.key)
        serverName = values.text(keys.serverName)
        verifiesPeer = values[keys.verify].text != "false"
        verifiesName = values[keys.verify].text != "ca"
        strength = Settings.TLSStrength(values, keys.strength)
    }
}
