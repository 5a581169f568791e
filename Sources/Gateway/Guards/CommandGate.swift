import Access
import Bytes

/// Decides what an HTTP client may do, from its real address and its login.
///
///     http.forwarded_allow ─▶ a read-only token ─▶ http.acl with the token's rights ─▶ http.acl alone, with `http.token_rights: narrow`
///
/// Each layer can only refuse. The rules must allow a command from every address that the client may have.
public struct CommandGate {
    private let rules: GatewayRules
    private let client: GatewayClient
    /// The database of the client's commands that name none.
    public let database: Int
    /// Whether the client's token is not valid, or no longer.
    private let hasWrongToken: Bool
    /// The rules for the client's own address; nil if the gateway has none.
    private let applying: ApplyingRules?
    /// The same for ``tokenLimit``.
    private let limiting: ApplyingRules?

    public init(_ client: GatewayClient, _ rules: GatewayRules) {
        self.client = client
        self.rules = rules
        let login: Span<UInt8> = client.login.span
        let isToken: Bool = AccessToken.isToken(client.login)
        let grant = isToken ? BearerToken.grant(of: login.extracting(droppingFirst: 1), rules) : (rights: .all, database: nil)
        database = grant.database ?? rules.database
        hasWrongToken = grant.rights == .none
        applying = rules.access.isOpen ? nil : rules.access.applying(to: client.address.source, login: login)
        limiting = isToken ? rules.tokenLimit?.applying(to: client.address.source, login: login) : nil
    }

    /// Returns why the command at these places of `request`, a complete array of bulk strings, may not run in `database`; nil if
    /// it may.
    ///
    /// - Parameter offersStreams: whether to allow commands that send replies without end.
    public func refusal(
        _ request: Span<UInt8>, name: Range<Int>, firstArgument: Range<Int>?, database: Int, offersStreams: Bool = false
    ) -> GatewayAnswer? {
        if let answer = client.address.refusal(by: rules) { return answer }
        if let answer = Self.refusalOfAnybody(request, name: name, firstArgument: firstArgument, rules, offersStreams: offersStreams) {
            return answer
        }
        if hasWrongToken { return .wrongToken }
        let (word, second) = (request.extracting(name), request.extracting(firstArgument ?? 0..<0))
        if let answer = client.writeRefusal, !ReadingCommand.isNamed(word, second) { return answer }
        if client.hasReadOnlyToken, ListingCommand.isNamed(word), !isAllowedByName(word) { return ListingCommand.refusal }
        if let applying, let answer = refusal(by: applying, of: rules.access, request, name, second, database) { return answer }
        guard let limiting, let tokenLimit, !tokenLimit.isOpen else { return nil }
        return refusal(by: limiting, of: tokenLimit, request, name, second, database)
    }

    /// The rules that hold for the client's token whatever its own rights are; nil for none.
    private var tokenLimit: CommandAccess? { AccessToken.isToken(client.login) ? rules.tokenLimit : nil }

    /// The keys, channels and databases to which any layer restricts the client.
    var restrictions: [AccessRestriction] {
        let layers: [CommandAccess] = [rules.access, tokenLimit].compactMap(\.self)
        let sources: [SourceAddress] = [client.address.source] + client.address.others
        return layers.flatMap { layer in sources.map { layer.applying(to: $0, login: client.login.span).restriction } }.filter { !$0.isNone }
    }

    /// Returns why a command is refused to every client; nil if it is not.
    static func refusalOfAnybody(
        _ request: Span<UInt8>, name: Range<Int>, firstArgument: Range<Int>?, _ rules: GatewayRules, offersStreams: Bool = false
    ) -> GatewayAnswer? {
        guard CommandWords.areReadable(request, name: name, firstArgument: firstArgument, rules) else { return .unreadableWord }
        let (word, second) = (request.extracting(name), request.extracting(firstArgument ?? 0..<0))
        if !offersStreams, let answer = WithheldCommand.answer(word, firstArgument: second) { return answer }
        // Webdis forwards these commands.
        if !rules.isWebdis, WithheldCommand.isLogin(word, request) { return WithheldCommand.needsConnection }
        return HelloChannel.isPublishedTo(by: word, second) ? .helloChannel : nil
    }

    /// The Redis user that runs the client's commands; nil for the proxy's own.
    public var redisUser: RedisUser? { applying?.redisUser }

    /// - Parameter own: the rules of `access` for the client's own address.
    private func refusal(
        by own: borrowing ApplyingRules, of access: @autoclosure () -> CommandAccess, _ request: Span<UInt8>, _ name: Range<Int>,
        _ second: Span<UInt8>,
        _ database: Int
    ) -> GatewayAnswer? {
        if let answer = refusal(by: own, at: client.address.source, request, name, second, database) { return answer }
        for other in client.address.others {
            if rules.access.applying(to: other, login: client.login.span).redisUser != redisUser { return .forbidden }
            let there: ApplyingRules = access().applying(to: other, login: client.login.span)
            if let answer = refusal(by: there, at: other, request, name, second, database) { return answer }
        }
        return nil
    }

    private func refusal(
        by applying: borrowing ApplyingRules, at address: SourceAddress, _ request: Span<UInt8>, _ name: Range<Int>, _ second: Span<UInt8>,
        _ database: Int
    ) -> GatewayAnswer? {
        let word = request.extracting(name)
        let isAdministrative: Bool = applying.namesAdministrative && AdministrativeCommand.isNamed(word, second)
        guard applying.allows(word, second, isAdministrative: isAdministrative) else { return isKnown(address) ? .forbidden : challenge }
        // A command runs as one Redis user, so it cannot be kept to the rights of two.
        if let user = applying.redisUser, user != redisUser { return .forbidden }
        // Webdis's dialect answers 403 to a missing login too.
        if isScript(word, beyond: applying) { return isKnown(address) || rules.isWebdis ? .scriptBeyondRules : challenge }
        if applying.restriction.isNone || ConfinedCommand.isWithin(applying.restriction, request, name: name, database: database) { return nil }
        return isKnown(address) ? .forbidden : challenge
    }

    /// Asks a client that no rule knows for a login.
    private var challenge: GatewayAnswer { client.login.isEmpty ? .unauthorized : .wrongLogin }

    /// Returns whether a rule allows the command by its name, from each address that the client may have.
    private func isAllowedByName(_ word: Span<UInt8>) -> Bool {
        let name: [UInt8] = [UInt8](word)
        return client.address.allSatisfy { rules.access.applying(to: $0, login: client.login.span).allowsByName(name.span) }
    }

    /// Returns whether the client is identified. If so, a refusal is final; otherwise the client may still log in. If a password
    /// is required, every client has already shown a valid one.
    private func isKnown(_ address: SourceAddress) -> Bool {
        // A wrong token was refused before, but only a gateway that has tokens checks them.
        if !rules.isWebdis, rules.asksForToken, AccessToken.isToken(client.login) { return true }
        let access = rules.access
        return !access.asksForLogins || rules.credentials != nil || access.applying(to: address, login: client.login.span).namesLogin
    }

    /// Returns whether the command runs a script that might run what the client may not. A rule may still allow the script
    /// command by name if the client has its own Redis user, whose rights also apply within the script. In Webdis's dialect,
    /// whose rules are only about names, the name is always enough.
    private func isScript(_ word: Span<UInt8>, beyond applying: borrowing ApplyingRules) -> Bool {
        guard ScriptCommand.isNamed(word) else { return false }
        guard ScriptCommand.couldRun(applying.denials) else { return false }
        guard applying.allowsByName(word) else { return true }
        return !rules.isWebdis && redisUser == nil
    }
}
