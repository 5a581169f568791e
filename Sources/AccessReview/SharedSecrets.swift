import Access
import Settings

/// Finds the tokens with limited rights whose secret also opens a door without those limits.
enum SharedSecrets {
    static func refusals(in loaded: LoadedSettings) -> [SettingsError] {
        let settings: Settings = loaded.settings
        let gateway: Settings.Gateway = settings.http.gateway
        let logins: [Credentials?] = [settings.listen.credentials, settings.http.credentials] + settings.services.map(\.credentials)
        let passwords: [Secret] = logins.compactMap(\.self).filter { !$0.isDocumented }.flatMap(\.passwords)
        let stronger: Set<[UInt8]> = Set((passwords + [gateway.token, settings.admin.token].compactMap(\.self)).map(\.revealedBytes))
        let limited: [(key: SettingKey, secrets: [Secret])] = [
            (.httpReadOnlyToken, [gateway.readOnlyToken].compactMap(\.self)), (.httpTokens, gateway.tokens.filter(\.isLimited).map(\.secret)),
        ]
        return limited.filter { $0.secrets.contains { stronger.contains($0.revealedBytes) } }.map { key, _ in
            let message: String =
                "a token with limited rights is also a password or a full token, so its holders may do more. Give it a secret of its own"
            return .refusal(loaded.resolved.source(of: key), key: key.path, message)
        }
    }
}
