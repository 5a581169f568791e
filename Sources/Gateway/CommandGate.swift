import Access
import Bytes
import HTTP1
import RESP

/// Decides which commands the rules allow a client to run.
public struct CommandGate {
    private let rules: GatewayRules
    private let client: GatewayClient

    /// Creates the gate for `client` under the current rules.
    public init(_ client: GatewayClient, _ rules: GatewayRules) {
        self.client = client
        self.rules = rules
    }

    /// Returns why the command at these places of `request`, a complete array of bulk strings, may not run in `database`; nil if
    /// it may.
    ///
    /// - Parameter offersStreams: whether to allow commands that send replies without end.
    public func refusal(
        _ request: Span<UInt8>, name: Range<Int>, firstArgument: Range<Int>?, database: Int, offersStreams: Bool = false
    ) -> GatewayAnswer? {
        if let answer = Self.refusalOfAnybody(request, name: name, firstArgument: firstArgument, rules, offersStreams: offersStreams) {
            return answer
        }
        // Nothing more runs for a token that was revoked.
        if AccessToken.isToken(client.login), BearerToken.rights(of: client.login.span.extracting(droppingFirst: 1), rules) == .none {
            return .wrongToken
        }
        let (word, second) = (request.extracting(name), request.extracting(firstArgument ?? 0..<0))
        if let answer = client.writeRefusal, !ReadingCommand.isNamed(word, second) { return answer }
        if client.hasReadOnlyToken, ListingCommand.isNamed(word), !isAllowedByName(word) { return ListingCommand.refusal }
        guard !rules.access.isOpen else { return nil }
        if let answer = refusal(of: client.address, request, name, second, database) { return answer }
        guard case .some(let other) = client.otherAddress else { return nil }
        if rules.access.redisUser(of: client.address, login: client.login.span) != rules.access.redisUser(of: other, login: client.login.span) {
            return .forbidden
        }
        return refusal(of: other, request, name, second, database)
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
    public var redisUser: RedisUser? {
        rules.access.mapsUsers ? rules.access.redisUser(of: client.address, login: client.login.span) : nil
    }

    private func refusal(
        of address: IPAddress?, _ request: Span<UInt8>, _ name: Range<Int>, _ second: Span<UInt8>, _ database: Int
    ) -> GatewayAnswer? {
        let word = request.extracting(name)
        let access = rules.access
        let login = client.login.span
        let isAdministrative: Bool = access.namesAdministrative && AdministrativeCommand.isNamed(word, second)
        guard access.allows(word, second, isAdministrative: isAdministrative, to: address, login: login) else {
            return isKnown(address) ? .forbidden : .unauthorized
        }
        // Webdis's dialect answers 403 to a missing login too.
        if isScriptBeyondRules(word, address) { return isKnown(address) || rules.isWebdis ? .scriptBeyondRules : .unauthorized }
        guard access.hasRestrictions else { return nil }
        let restriction = access.restriction(of: address, login: login)
        if restriction.isNone || ConfinedCommand.isWithin(restriction, request, name: name, database: database) { return nil }
        return isKnown(address) ? .forbidden : .unauthorized
    }

    /// Returns whether a rule allows the command by its name, from each address that the client may have.
    private func isAllowedByName(_ word: Span<UInt8>) -> Bool {
        guard rules.access.allowsByName(word, to: client.address, login: client.login.span) else { return false }
        guard case .some(let other) = client.otherAddress else { return true }
        return rules.access.allowsByName(word, to: other, login: client.login.span)
    }

    /// Returns whether the client is identified. If so, a refusal is final; otherwise the client may still log in. If a password
    /// is required, every client has already shown a valid one.
    private func isKnown(_ address: IPAddress?) -> Bool {
        // A wrong token was refused before, but only a gateway that has tokens checks them.
        if !rules.isWebdis, rules.asksForToken, AccessToken.isToken(client.login) { return true }
        let access = rules.access
        return !access.asksForLogins || rules.credentials != nil || access.knows(address, login: client.login.span)
    }

    /// Returns whether the command runs a script that might run what the client may not. A rule may still allow the script
    /// command by name if the client has its own Redis user, whose rights also apply within the script. In Webdis's dialect,
    /// whose rules are only about names, the name is always enough.
    private func isScriptBeyondRules(_ word: Span<UInt8>, _ address: IPAddress?) -> Bool {
        guard ScriptCommand.isNamed(word) else { return false }
        let access = rules.access
        let login = client.login.span
        guard ScriptCommand.couldRun(access.denials(of: address, login: login)) else { return false }
        guard access.allowsByName(word, to: address, login: login) else { return true }
        return !rules.isWebdis && access.redisUser(of: address, login: login) == nil
    }
}
