import Access
import Bytes

/// The gateway's own password can be shown in several ways: with or without the user `default`, with a final line break, or as a token.
/// A rule that names one of them must hold for all, or another spelling would lift its denials.
enum PasswordLogin {
    static func named(in access: CommandAccess, _ credentials: Credentials?) -> [BasicCredentials] {
        guard let credentials else { return [] }
        return access.rules.compactMap { $0.login.flatMap { BasicCredentials(pair: $0.revealedBytes) } }
            .filter { credentials.verify(user: $0.user.span, password: $0.password.span) }
    }

    /// Returns `login` as a rule spells it; unchanged if a rule names it so, or if none names its password.
    static func asNamed(_ login: [UInt8], by rules: GatewayRules) -> [UInt8] {
        guard !rules.passwordLogins.isEmpty, !rules.access.names(login: login.span), let password = password(of: login, rules) else { return login }
        let line: ArraySlice<UInt8> = password.last == ASCII.lineFeed ? password.dropLast() : password
        return rules.passwordLogins.first { $0.password == password || $0.password == line }?.pair ?? login
    }

    /// Returns nil unless the login is a valid one of the gateway's own.
    private static func password(of login: [UInt8], _ rules: GatewayRules) -> ArraySlice<UInt8>? {
        guard let credentials = rules.credentials else { return nil }
        let isToken: Bool = AccessToken.isToken(login)
        let token: ArraySlice<UInt8> = login.dropFirst()
        if let shown = isToken ? BasicCredentials(encoded: token.span) : BasicCredentials(pair: login),
            credentials.verify(user: shown.user.span, password: shown.password.span)
        {
            return shown.password
        }
        return isToken && !rules.asksForToken && credentials.matches(token.span) ? token : nil
    }
}
