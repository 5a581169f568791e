import Access
import Gateway
import Settings

/// Does what ``IdleGuards`` does, for each rule of `http.acl` and for the rights of each token.
struct IdleRules {
    private let loaded: LoadedSettings
    private let audiences: [GatewayAudience]
    private let http: Settings.HTTP
    private var acl: CommandAccess { http.gateway.acl }

    init(_ loaded: LoadedSettings, _ audiences: [GatewayAudience]) {
        self.loaded = loaded
        self.audiences = audiences
        http = loaded.settings.http
    }

    var gaps: [SettingsError] {
        let lifted: SettingsError? = liftedRules
        // A rule that only tokens pass needs no second warning, and none at all if the operator lets tokens do so.
        let isLiftKnown: Bool = lifted != nil || http.gateway.tokenRights == .replace
        let judged: [GatewayAudience] = audiences + (isLiftKnown ? audiences.map { $0.under(narrowed) } : [])
        let ofRules: [SettingsError?] = acl.rules.indices.map { index in problem(ofRule: index, judged).map { gap(.httpACL, $0) } }
        return ([lifted, idleDefault(judged)] + ofRules).compactMap(\.self) + idleTokenRights
    }

    private func gap(_ key: SettingKey, _ message: String) -> SettingsError { .gap(loaded.resolved.source(of: key), key: key.path, message) }

    private var narrowed: Settings.HTTP {
        var narrowed: Settings.HTTP = http
        narrowed.gateway.tokenRights = .narrow
        return narrowed
    }

    private var liftedRules: SettingsError? {
        guard http.gateway.tokenRights == nil, !acl.isOpen else { return nil }
        for audience in audiences {
            guard let excess = RightsComparison(audience, with: narrowed, logins: audience.logins.filter(\.isToken)).excess else { continue }
            return .warning(
                .standard, key: SettingKey.httpACL.path,
                "\(excess.login) may run \(excess.command) where http.acl would refuse it. To make http.acl hold for every token, "
                    + "add `http.token_rights: narrow`. To let tokens lift it on purpose, add `http.token_rights: replace`")
        }
        return nil
    }

    private func idleDefault(_ judged: [GatewayAudience]) -> SettingsError? {
        guard !acl.allowsByDefault, !judged.contains(where: { compare($0, with: CommandAccess(rules: acl.rules)).differs }) else { return nil }
        return gap(.httpACLDefault, "\(IdleGuards.problem). Remove the rule that decides about every command for everybody, or this setting")
    }

    private func problem(ofRule index: Int, _ judged: [GatewayAudience]) -> String? {
        let rule: CommandRule = acl.rules[index]
        func comparisons(with rules: [CommandRule], at audiences: [GatewayAudience]) -> [RightsComparison] {
            audiences.map { compare($0, with: CommandAccess(rules: rules, allowsByDefault: acl.allowsByDefault), clientsOf: rule) }
        }
        func matters(replacedBy replacement: [CommandRule]) -> Bool {
            var rules: [CommandRule] = acl.rules
            rules.replaceSubrange(index...index, with: replacement)
            return comparisons(with: rules, at: judged).contains(where: \.differs)
        }
        let name: String = "rule \(index + 1)"
        guard !audiences.isEmpty else { return "\(name) \(IdleGuards.problem). Rules hold only for HTTP, and http.address is off" }
        let listsCommands: Bool = !rule.allowed.isEmpty && !rule.allowed.contains(.every)
        let denial = CommandRule(range: rule.range, isDirect: rule.isDirect, login: rule.login, denied: [.every])
        let cure: String = "To allow only the listed commands, put the rule `\(denial.text(showsLogin: false))` before it"
        if listsCommands, rule.login != nil, acl.allowsByDefault {
            // Such a rule lets its login past the gateway's password.
            let enforced: [RightsComparison] = comparisons(with: [denial] + acl.rules, at: audiences.filter(\.asksForLogin))
            if let excess = enforced.compactMap(\.excess).first {
                return "the login of \(name) may also run \(excess.command), which no rule lists. \(cure)"
            }
        }
        if listsCommands, !matters(replacedBy: [rule.withoutAllowances]) {
            return "the list of allowed commands in \(name) \(IdleGuards.problem). \(cure)"
        }
        guard !matters(replacedBy: []) else { return nil }
        let allowsInVain: Bool = rule.denied.isEmpty && !rule.allowed.isEmpty && acl.allowsByDefault
        let advice: String =
            allowsInVain ? "To refuse what no rule allows, add `http.acl_default: deny`" : "Later rules win, so move the rule down, or remove it"
        return "\(name) \(IdleGuards.problem). \(advice)"
    }

    /// - Parameter rule: nil to compare the rights of all clients.
    private func compare(_ audience: GatewayAudience, with acl: CommandAccess, clientsOf rule: CommandRule? = nil) -> RightsComparison {
        var other: Settings.HTTP = audience.http
        other.gateway.acl = acl
        let logins: [GatewayAudience.Login]? = rule?.login.map { [GatewayAudience.Login(name: "auth=", secret: $0.revealedBytes)] }
        return RightsComparison(audience, with: other, logins: logins, within: rule?.range)
    }

    private var idleTokenRights: [SettingsError] {
        (audiences.first?.typicalLogins ?? []).compactMap { login in
            guard let index = login.tokenIndex, let unlimited = http.gateway.tokens[index].withoutRights else { return nil }
            var other: Settings.HTTP = http
            other.gateway.tokens[index] = unlimited
            guard !audiences.contains(where: { RightsComparison($0, with: other, logins: [login]).differs }) else { return nil }
            return gap(.httpTokens, "the rule of token \(index + 1) \(IdleGuards.problem). Give the token fewer rights, and a secret of its own")
        }
    }
}
