import Access

/// Finds the guards that other settings undo.
struct GuardValidation {
    let settings: Settings
    let resolved: ResolvedSettings
    private var gateway: Settings.Gateway { settings.http.gateway }

    var remarks: [SettingsError] { unknownGaps + rulePasswords + unnamedBalancers }

    private var unknownGaps: [SettingsError] {
        let key: SettingKey = .clientAcceptedGaps
        let acceptable: String = SettingKey.acceptableGaps.joined(separator: ", ")
        return settings.client.acceptedGaps.filter { !SettingKey.acceptableGaps.contains($0) }.map { name in
            .refusal(resolved.source(of: key), key: key.path, "\(QuotedText.message(name)) is none of \(acceptable). Remove it")
        }
    }

    private var rulePasswords: [SettingsError] {
        let key: SettingKey = .httpACL
        let source: SettingSource = resolved.source(of: key)
        return gateway.acl.rules.enumerated().compactMap { index, rule in
            guard let pair = rule.login?.revealedBytes, let colon = pair.firstIndex(of: UInt8(ascii: ":")) else { return nil }
            let password: Secret = Secret(Array(pair[(colon + 1)...]))
            let subject: String = "the password of rule \(index + 1) "
            let cure: String = "A rule reads no file and no variable, so write a random password behind the colon"
            guard !password.isEmpty else { return .refusal(source, key: key.path, "\(subject)is empty, so the user name alone logs in. \(cure)") }
            do throws(SettingFault) {
                return try SecretCheck.doubt(about: password)?.prefixed(subject).remark(source, key, cure: cure)
            } catch {
                return .refusal(source, key: key.path, "\(subject)is blank, or a placeholder, so anybody can guess it. \(cure)")
            }
        }
    }

    /// By default every private address may send a PROXY header, and so claim any address.
    private var unnamedBalancers: [SettingsError] {
        let (listen, http): (Settings.Listen, Settings.HTTP) = (settings.listen, settings.http)
        let judgesHTTP: Bool = http.allowlist.isLimiting || gateway.forwardedAllowlist.isLimiting || gateway.access.rules.contains { $0.range != nil }
        let fronts: [(peers: SettingKey, isMisled: Bool, addresses: [ListenAddress])] = [
            (
                .listenProxyProtocolFrom, listen.expectsProxyHeader && listen.allowlist.isLimiting,
                listen.effectiveAddresses + listen.effectiveTLSAddresses
            ),
            (.httpProxyProtocolFrom, http.expectsProxyHeader && judgesHTTP, http.effectiveAddresses + http.effectiveTLSAddresses),
        ]
        return fronts.filter { $0.isMisled && !resolved.isChanged($0.peers) && !$0.addresses.allSatisfy(\.isLocal) }.map { front in
            let problem: String = "every machine with a private address can send a PROXY header, and so claim an address that is allowed"
            return .refusal(
                resolved.source(of: front.peers), key: front.peers.path, "\(problem). Write `\(front.peers.path): [ADDRESSES OF THE LOAD BALANCERS]`")
        }
    }
}
