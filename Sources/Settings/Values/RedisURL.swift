import Bytes

/// The parts of an address as providers hand it out: `redis://user:password@host:6379/0`, `rediss://…` for TLS, and
/// `redis+sentinel://:password@a:26379,b:26379/name`. Its errors never show a part of it.
///
/// Source: https://www.iana.org/assignments/uri-schemes/prov/redis
struct RedisURL {
    let usesTLS: Bool
    let isOfSentinels: Bool
    private(set) var user: String?
    private(set) var password: [UInt8]?
    /// What stands before the `@` if there is no colon: a password for some clients, a user for others.
    private(set) var loneName: String?
    /// Each as `host[:port]` or `unix:/path`.
    private(set) var hosts: [String] = []
    private(set) var masterName: String?
    private(set) var database: Int?
    private(set) var options: [(name: String, value: String)] = []

    private static let schemes: [String: (usesTLS: Bool, isOfSentinels: Bool)] = [
        "redis": (false, false), "rediss": (true, false), "valkey": (false, false), "valkeys": (true, false), "tcp": (false, false),
        "redis+sentinel": (false, true), "rediss+sentinel": (true, true), "redis-sentinel": (false, true), "rediss-sentinel": (true, true),
        "sentinel": (false, true), "unix": (false, false), "redis+unix": (false, false),
    ]

    /// Returns whether `text` begins like a URL of any scheme.
    static func isURL(_ text: some StringProtocol) -> Bool {
        let scheme = text.prefix { $0.isLetter || $0 == "+" || $0 == "-" }
        return text[scheme.endIndex...].hasPrefix("://")
    }

    /// Returns the URLs of a list, which has a comma or a semicolon before each further one.
    static func all(in text: String) throws(SettingFault) -> [RedisURL] {
        var (urls, start): ([RedisURL], String.Index) = ([], text.startIndex)
        for index in text.indices where text[index] == "," || text[index] == ";" {
            let rest = text[index...].dropFirst().drop { $0 == " " }
            guard rest.isEmpty || isURL(rest) else { continue }
            urls.append(try RedisURL(InputText.trimmed(String(text[start..<index]))))
            start = rest.startIndex
        }
        return start == text.endIndex ? urls : urls + [try RedisURL(String(text[start...]))]
    }

    init(_ text: String) throws(SettingFault) {
        let scheme = text.prefix { $0 != ":" }
        guard Self.isURL(text), let kind = Self.schemes[scheme.lowercased()] else {
            throw SettingFault("a URL of Redis begins with redis://, rediss:// or redis+sentinel://; that of a provider's HTTP API leads to no Redis")
        }
        (usesTLS, isOfSentinels) = kind
        var rest = text.dropFirst(scheme.count + 3)
        let isSocket = scheme.lowercased().hasSuffix("unix")
        // Providers leave / ? and # in a password as they are.
        if let at = rest.lastIndex(of: "@"), !isSocket || !rest.hasPrefix("/") {
            try readLogin(rest[..<at])
            rest = rest[at...].dropFirst()
        }
        let fragment = Self.cut(&rest, at: "#")
        let query = Self.cut(&rest, at: "?")
        var segments = isSocket ? [] : Self.cut(&rest, at: "/").split(separator: "/").map(Self.decoded)[...]
        let socket = Endpoint.unixPrefix + "/" + rest.drop { $0 == "/" }
        hosts = isSocket ? [socket] : rest.split(separator: ",").map { InputText.trimmed(String($0)) }
        // What has no name may be the rest of a password.
        guard query.split(separator: "&").allSatisfy({ $0.contains("=") }) else {
            throw SettingFault("an option of the URL is not NAME=VALUE; write an & in a password as %26")
        }
        options = query.split(separator: "&").map { option in
            var name = option
            let value = Self.cut(&name, at: "=")
            return (String(name), Self.decoded(value))
        }
        if isOfSentinels, let index = segments.firstIndex(where: { Self.number($0) == nil }) { masterName = segments.remove(at: index) }
        if isOfSentinels, masterName == nil, !fragment.isEmpty { masterName = Self.decoded(fragment) }
        database = segments.first.flatMap(Self.number)
        guard segments.count == (database == nil ? 0 : 1) else {
            throw SettingFault("the path of the URL is not \(isOfSentinels ? "/MASTER or /MASTER/DATABASE" : "the number of a database")")
        }
    }

    private mutating func readLogin(_ login: Substring) throws(SettingFault) {
        var (name, front) = (login, login)
        let query = Self.cut(&front, at: "?").split(separator: "&")
        guard !query.contains(where: { $0.prefix { $0 != "=" }.lowercased().hasSuffix("password") }) else {
            throw SettingFault("an option of the URL holds an @; write it as %40")
        }
        guard login.contains(":") else {
            loneName = login.isEmpty ? nil : Self.decoded(login)
            return
        }
        let secret = Self.cut(&name, at: ":")
        (user, password) = (name.isEmpty ? nil : Self.decoded(name), Self.bytes(secret))
    }

    /// Removes and returns what follows the first `separator`.
    private static func cut(_ text: inout Substring, at separator: Character) -> Substring {
        guard let index = text.firstIndex(of: separator) else { return "" }
        defer { text = text[..<index] }
        return text[index...].dropFirst()
    }

    private static func number(_ text: String) -> Int? { text.utf8.allSatisfy(ASCII.isDigit) ? Int32(text).map(Int.init) : nil }

    private static func decoded(_ text: Substring) -> String { String(decoding: bytes(text), as: UTF8.self) }

    private static func bytes(_ text: Substring) -> [UInt8] { PercentDecoding.bytes(of: Array(text.utf8).span) }
}
