import Access
import Gateway
import Settings

/// Does what ``IdleGuards`` does, for each rule of `http.acl` and for the rights of each token.
struct IdleRules {
    /// Each rule is tried beside all others, and a reload must not hold up the watch.
    private static let singlyJudgedMax: Int = 64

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
        let ofRules: [SettingsError?] = judgedRules.map { index in problem(ofRule: index, judged).map { gap(.httpACL, $0) } }
        return ([lifted, idleDefault(judged)] + ofRules).compactMap(\.self) + idleTokenRights
    }

    private func gap(_ key: SettingKey, _ message: String) -> SettingsError { .gap(loaded.resolved.source(of: key), key: key.path, message) }

    /// The first rules, and one of each further kind.
    private var judgedRules: [Int] {
        var kinds: Set<String> = []
        return acl.rules.indices.filter { kinds.insert(acl.rules[$0].kind).inserted || $0 < Self.singlyJudgedMax }
    }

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
        return gap(
            .httpACLDefault,
            "\(IdleGuards.problem). Other guards already decide about every command of every client, so check them, or remove this setting")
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
        if listsCommands, rule.denied.contains(.every) {
            return "\(name) allows nothing, because its `-*` wins within one rule. Write `-*` as a rule of its own, before the rule that allows"
        }
        let denial = CommandRule(range: rule.login == nil ? rule.range : nil, isDirect: rule.isDirect, login: rule.login, denied: [.every])
        let place: String = rule.login == nil ? "it" : "the first rule of that login, with its password in place of the stars"
        let cure: String = "To allow only what the rule names, put the rule `\(denial.text(showsLogin: false))` before \(place)"
        if let command = commandOutsideNetworks(ofLoginIn: rule, refusedBy: denial) {
            return "the login of \(name) may also run \(command) from other networks. \(cure)"
        }
        if listsCommands, rule.login != nil, acl.allowsByDefault {
            // Such a rule lets its login past the gateway's password.
            let enforced: [RightsComparison] = comparisons(with: [denial] + acl.rules, at: audiences.filter(\.asksForLogin))
            if let excess = enforced.compactMap(\.excess).first {
                return "the login of \(name) may also run \(excess.command), which no rule lists. \(cure)"
            }
        }
        guard audiences.contains(where: { $0.admitsNetwork(of: rule) }) else {
            return "\(name) \(IdleGuards.problem). No client of its network reaches the gateway, "
                + "so check http.address and the allowlist, and http.trusted_proxies behind a web server"
        }
        if listsCommands, !matters(replacedBy: [rule.withoutAllowances]) {
            return "the list of allowed commands in \(name) \(IdleGuards.problem). \(cure)"
        }
        guard !matters(replacedBy: []) else { return nil }
        let allowsInVain: Bool = rule.denied.isEmpty && !rule.allowed.isEmpty && acl.allowsByDefault
        let advice: String =
            allowsInVain
            ? "To refuse what no rule allows, add `http.acl_default: deny`"
            : "If a later rule undoes it, move it down. If another does the same, remove one"
        return "\(name) \(IdleGuards.problem). \(advice)"
    }

    /// A login that any rule names passes the gateway's password from every address.
    private func commandOutsideNetworks(ofLoginIn rule: CommandRule, refusedBy denial: CommandRule) -> String? {
        guard let secret = rule.login, rule.range != nil else { return nil }
        let own: [CommandRule] = acl.rules.filter { $0.login == secret }
        var enforced: Settings.HTTP = http
        enforced.gateway.acl = CommandAccess(rules: [denial])
        let login = GatewayAudience.Login(name: "auth=", secret: secret.revealedBytes)
        let outside: [RightsComparison] = audiences.filter(\.asksForLogin).map { audience in
            RightsComparison(audience, with: enforced, logins: [login]) { !own.contains(where: $0.isInRange) }
        }
        return outside.compactMap(\.excess).first?.command
    }

    /// - Parameter rule: nil to compare the rights of all clients.
    private func compare(_ audience: GatewayAudience, with acl: CommandAccess, clientsOf rule: CommandRule? = nil) -> RightsComparison {
        var other: Settings.HTTP = audience.http
        other.gateway.acl = acl
        let logins: [GatewayAudience.Login]? = rule?.login.map { [GatewayAudience.Login(name: "auth=", secret: $0.revealedBytes)] }
        return RightsComparison(audience, with: other, logins: logins) { rule.map($0.isInRange) ?? true }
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
