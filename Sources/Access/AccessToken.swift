import Bytes

/// A token of the HTTP gateway and its rights.
///
/// The rules treat a token as a login that no user name and password can spell, so they apply to it like to any other login.
public struct AccessToken: Sendable, Equatable {
    public let secret: Secret
    /// Whether the token allows only commands that change nothing.
    public let isReadOnly: Bool
    /// Whether its rights are other than `*`.
    public let isLimited: Bool
    /// The database of its commands; nil for the gateway's default.
    public let database: Int?
    /// The rules for this token alone.
    public let rules: [CommandRule]

    /// An error in a token's rights. The message completes a sentence that begins with the rights.
    public struct Problem: Error, Equatable {
        public let message: String
    }

    /// - Parameter rights: words of a rule (``CommandRule``) except `auth=`; `readonly`; or nothing or `*` for everything. If any
    ///   command is allowed by name (`+get`), only the commands so named are allowed.
    public init(_ token: [UInt8], rights: String, database: Int? = nil, redisUser: RedisUser? = nil) throws(Problem) {
        let words = rights.split(separator: " ").filter { $0 != "*" }
        isReadOnly = words.contains("readonly")
        isLimited = words.contains { $0 != "+*" }
        self.database = database
        secret = Secret(token)
        let login = Secret(Self.login(of: token.span))
        let others = words.filter { $0 != "readonly" }
        guard !others.contains(where: { $0.hasPrefix("auth=") }) else { throw Problem(message: "name a login; the token is one") }
        if others.contains(where: { $0.lowercased().filter(\.isLetter) == "readonly" && $0.first?.isLetter == true }) {
            throw Problem(message: "holds a misspelt word; write readonly")
        }
        var rule = CommandRule()
        if !others.isEmpty {
            do { rule = try CommandRule(parsing: others.joined(separator: " ")) } catch { throw Problem(message: error.message) }
        }
        // The base rule overrides what other rules say for this login. Outside its address range, the token allows nothing.
        let allowsOthers = rule.allowed.isEmpty
        let base = CommandRule(login: login, denied: [.every])
        let own = CommandRule(
            range: rule.range, isDirect: rule.isDirect, login: login, allowed: allowsOthers ? [.every] : rule.allowed, denied: rule.denied,
            keyPatterns: rule.keyPatterns, channelPatterns: rule.channelPatterns, databases: rule.databases ?? database.map { [$0] },
            onlySelectsDatabase: rule.databases == nil, redisUser: rule.redisUser ?? redisUser)
        rules = [base, own]
    }

    /// Is equal for tokens whose rights are of one ``CommandRule/kind``.
    public var kindOfRights: String { "\(isReadOnly) \(rules.last?.kind ?? "")" }

    /// Returns the login by which the rules know a token. Logins of HTTP Basic have the form `user:password`, and none starts
    /// with a NUL.
    public static func login(of token: Span<UInt8>) -> [UInt8] {
        var login: [UInt8] = [0]
        login.append(token)
        return login
    }

    /// Returns whether `login` is a token's, so that no part of it is a user name.
    public static func isToken(_ login: [UInt8]) -> Bool { login.first == 0 }
}
