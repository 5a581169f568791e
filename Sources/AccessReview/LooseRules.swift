import Access
import Settings

/// Finds the rules of `http.acl` that read like a limit and are none.
struct LooseRules {
    /// Each rule is tried beside all others, and a reload must not hold up the watch.
    private static let singlyJudgedMax: Int = 64

    private let source: SettingSource
    private let audiences: [GatewayAudience]
    private let http: Settings.HTTP
    private var acl: CommandAccess { http.gateway.acl }

    init(_ loaded: LoadedSettings, _ audiences: [GatewayAudience]) {
        source = loaded.resolved.source(of: .httpACL)
        self.audiences = audiences
        http = loaded.settings.http
    }

    var remarks: [SettingsError] {
        guard !audiences.isEmpty else { return [] }
        var kinds: Set<String> = []
        let judged: [Int] = acl.rules.indices.filter { kinds.insert(acl.rules[$0].kind).inserted || $0 < Self.singlyJudgedMax }
        return judged.compactMap(remark(aboutRule:))
    }

    private func remark(aboutRule index: Int) -> SettingsError? {
        let rule: CommandRule = acl.rules[index]
        let key: String = SettingKey.httpACL.path
        if rule.listsCommands, rule.denied.contains(.every) {
            let cure: String = "Write `-*` as a rule of its own, before the rule that allows"
            return .warning(source, key: key, "rule \(index + 1) allows nothing, because its `-*` wins within one rule. \(cure)")
        }
        return (undoing(ofRule: index) ?? excess(ofLoginInRule: index) ?? excess(besideRule: index)).map { .refusal(source, key: key, $0) }
    }

    private func undoing(ofRule index: Int) -> String? {
        let rule: CommandRule = acl.rules[index]
        let later: [Int] = acl.rules.indices.dropFirst(index + 1).filter { holds(acl.rules[$0], forAllClientsOf: rule) }
        guard let undoing = later.last(where: { acl.rules[$0].allowed.contains(.every) }) else { return nil }
        let renewed: [CommandRule.CommandName] = acl.rules[undoing...].flatMap(\.denied)
        let lost: CommandRule.CommandName? = rule.denied.first { denial in denial != .every && !renewed.contains { $0.covers(denial) } }
        return lost.map {
            "rule \(undoing + 1) undoes `-\($0.text)` of rule \(index + 1), so its clients may run that. Move rule \(index + 1) down, or remove it"
        }
    }

    private func holds(_ later: CommandRule, forAllClientsOf rule: CommandRule) -> Bool {
        guard later.login == nil || later.login == rule.login else { return false }
        return later.coversNetwork(of: rule) || later.allowed.contains(.every) && audiences.allSatisfy { $0.admitsNobody(outside: later) }
    }

    /// A login that any rule names passes the gateway's password, from every address.
    private func excess(ofLoginInRule index: Int) -> String? {
        let rule: CommandRule = acl.rules[index]
        guard let secret = rule.login else { return nil }
        let own: [CommandRule] = acl.rules.filter { $0.login == secret }
        let guarded: [GatewayAudience] = audiences.filter(\.asksForLogin)
        let isOutside: (GatewayAudience.Origin) -> Bool = { !own.contains(where: $0.isInRange) }
        if let command = excess(over: CommandAccess(rules: [rule.denial]), forLoginOf: rule, at: guarded, where: isOutside) {
            return "the login of rule \(index + 1) may also run \(command) from other networks. \(Self.cure(for: rule))"
        }
        guard rule.listsCommands, acl.allowsByDefault else { return nil }
        let enforced: CommandAccess = CommandAccess(rules: [rule.denial] + acl.rules)
        return excess(over: enforced, forLoginOf: rule, at: guarded, where: rule.contains).map {
            "the login of rule \(index + 1) may also run \($0), which no rule lists. \(Self.cure(for: rule)). If it may run everything, add `+*` to the rule"
        }
    }

    /// A rule that allows what is allowed anyway was meant to allow nothing else, or to nobody else.
    private func excess(besideRule index: Int) -> String? {
        let rule: CommandRule = acl.rules[index]
        let namesClients: Bool = rule.range != nil || rule.login != nil
        let onlyAllows: Bool = rule.withoutAllowances == CommandRule(range: rule.range, isDirect: rule.isDirect, login: rule.login)
        guard rule.listsCommands || namesClients && onlyAllows, !allowancesMatter(ofRule: index) else { return nil }
        guard rule.listsCommands else {
            let command: String? = excess(over: CommandAccess(rules: acl.rules, allowsByDefault: false), forLoginOf: nil, at: audiences) { _ in true }
            return command.map {
                "rule \(index + 1) keeps nobody out: other clients may run \($0) too. Add `http.acl_default: deny`, or remove the rule"
            }
        }
        let listed: CommandRule = CommandRule(allowed: acl.rules.flatMap(\.allowed).filter { $0 != .every })
        let command: String? = excess(
            over: CommandAccess(rules: [listed], allowsByDefault: false), forLoginOf: rule, at: audiences, where: rule.contains)
        return command.map { "the list of commands in rule \(index + 1) limits nothing: its clients may also run \($0). \(Self.cure(for: rule))" }
    }

    private func allowancesMatter(ofRule index: Int) -> Bool {
        let rule: CommandRule = acl.rules[index]
        var other: Settings.HTTP = http
        var rules: [CommandRule] = acl.rules
        rules[index] = rule.withoutAllowances
        other.gateway.acl = CommandAccess(rules: rules, allowsByDefault: acl.allowsByDefault)
        // A login that no other rule names is a login only by this rule.
        let isFurtherLogin: Bool = !rule.listsCommands && rule.login != nil && audiences.contains(where: \.asksForLogin)
        return isFurtherLogin || audiences.contains { RightsComparison($0, with: other, logins: rule.logins, where: rule.contains).differs }
    }

    /// Returns an example of a command that the written rules allow, and `enforced` does not.
    private func excess(
        over enforced: CommandAccess, forLoginOf rule: CommandRule?, at audiences: [GatewayAudience],
        where isCompared: (GatewayAudience.Origin) -> Bool
    ) -> String? {
        var other: Settings.HTTP = http
        other.gateway.acl = enforced
        return audiences.compactMap { RightsComparison($0, with: other, logins: rule?.logins, where: isCompared).excess }.first
    }

    private static func cure(for rule: CommandRule) -> String {
        let place: String = rule.login == nil ? "it" : "the first rule of that login, with its password in place of the stars"
        return "To allow only what the rule names, put the rule `\(rule.denial.text(showsLogin: false))` before \(place)"
    }
}

extension CommandRule {
    fileprivate var listsCommands: Bool { !allowed.isEmpty && !allowed.contains(.every) }
    /// The rule that denies everything to the same login, or else to the same network.
    fileprivate var denial: CommandRule {
        CommandRule(range: login == nil ? range : nil, isDirect: isDirect && login == nil, login: login, denied: [.every])
    }
    fileprivate var logins: [GatewayAudience.Login]? { login.map { [GatewayAudience.Login(name: "auth=", secret: $0.revealedBytes)] } }

    fileprivate func contains(_ origin: GatewayAudience.Origin) -> Bool { origin.isInRange(of: self) }

    fileprivate func coversNetwork(of other: CommandRule) -> Bool {
        range.map { own in other.range.map(own.contains) == true && (other.isDirect || !isDirect) } ?? true
    }
}

extension GatewayAudience {
    /// A port on loopback may always have a web server in front of it, whose clients are elsewhere.
    fileprivate func admitsNobody(outside rule: CommandRule) -> Bool {
        let isOnlyDirect: Bool = !isBehindWebServer && !entrance.isUnixSocket && directClasses.contains { !$0.sample.isLoopback }
        return isOnlyDirect && directClasses.allSatisfy { rule.contains(.direct($0.sample)) }
    }
}
