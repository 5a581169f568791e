import Access
import Bytes

/// The file of `http.tokens`: tokens with their rights, as YAML or JSON. The tokens.json of serverless-redis-http works as well.
///
///     {
///       "a token": "+get +set ~app:*",
///       "another": "readonly",
///       "a third": {"srh_id": "env_id", "connection_string": "redis://alice:pw@ignored:6379/3", "max_connections": 3}
///     }
///
/// Of a connection string, only the user, the password and the database are used. The address of Redis comes from the proxy's own
/// settings, so a file that names several servers is refused.
struct TokenFile {
    private(set) var tokens: [AccessToken] = []
    private(set) var errors: [SettingsError] = []
    private let name: String
    /// The servers that connection strings name.
    private var servers: Set<String> = []
    /// All tokens, also those with a mistake; nil if the file is no mapping.
    private var secrets: Set<[UInt8]>?

    /// Stands in a file without tokens, which must let nobody in: the last one may have been revoked.
    static let unknownTokens = (try? AccessToken((0..<32).map { _ in UInt8.random(in: 1 ... .max) }, rights: "")).map { [$0] } ?? []

    /// Longer files are refused as mistakes.
    private static let countMax = 10_000
    private static let namedServersMax = 4

    init(name: String, bytes: [UInt8]) {
        self.name = name
        let document: ParsedDocument?
        // The key of an error is a secret here.
        do { document = try ParsedDocument.only(in: bytes) } catch {
            add(error.place, error.message)
            return
        }
        for problem in document?.problems ?? [] { add(problem.place, problem.isDuplicate ? "a token is given twice" : problem.message) }
        guard let root = document?.root, case .mapping(let members) = root.content else {
            add(document?.root.place, "expected a mapping of tokens to their rights")
            return
        }
        guard members.count <= Self.countMax else {
            add(root.place, "holds more than \(Self.countMax) tokens")
            return
        }
        secrets = Set(members.map { Array($0.key.utf8) })
        for member in members { read(member) }
        if servers.count > 1 { refuseSeveralServers() }
    }

    func mayHold(_ token: AccessToken) -> Bool { secrets?.contains(token.secret.revealedBytes) ?? true }

    private mutating func refuseSeveralServers() {
        let named = servers.sorted().prefix(Self.namedServersMax).joined(separator: ", ") + (servers.count > Self.namedServersMax ? ", …" : "")
        let message =
            "the tokens name \(servers.count) servers (\(named)), but the host of a connection_string is ignored, so every token reaches the same data; "
            + "run one Mastergate for each server, with only that server's tokens. If they are one server, spell it alike"
        errors.append(.refusal(.wholeFile(name: name), key: SettingKey.httpTokens.path, message))
    }

    /// Spells equal addresses alike. What is no address may be a part of a password.
    private static func server(of url: RedisURL) -> String {
        let hosts = url.hosts.map { host in
            host.hasPrefix(Endpoint.unixPrefix)
                ? host : Endpoint(host.lowercased(), defaultPort: url.isOfSentinels ? 26379 : 6379)?.description ?? "an invalid address"
        }
        return hosts.sorted().joined(separator: "+") + (url.masterName.map { "/\($0)" } ?? "")
    }

    private mutating func add(_ place: YAMLPlace?, _ message: String) {
        let source = place?.inFile(name) ?? .wholeFile(name: name)
        errors.append(SettingsError(source, key: SettingKey.httpTokens.path, message))
    }

    private mutating func read(_ member: YAMLNode.Entry) {
        guard !member.key.isEmpty else { return add(member.keyPlace, "a token is empty") }
        let token = Array(member.key.utf8)
        do throws(SettingFault) {
            if let doubt = try SecretCheck.doubt(about: Secret(token)) {
                errors.append(doubt.prefixed("a token ").remark(member.keyPlace.inFile(name), .httpTokens, cure: "Write a random token"))
            }
        } catch { return add(member.keyPlace, "a token \(error.message)") }
        do throws(AccessToken.Problem) {
            switch member.value.content {
            case .null: refuseMissingRights(at: member.keyPlace)
            case .scalar(let rights) where rights.allSatisfy(\.isWhitespace): refuseMissingRights(at: member.keyPlace)
            case .scalar(let rights): tokens.append(try AccessToken(token, rights: rights))
            case .sequence: add(member.value.place, "expected the rights of a token, found a list")
            case .mapping(let members): try read(token, members, member.value.place)
            }
        } catch { add(member.value.place, "the rights of a token: a rule \(error.message)") }
    }

    private mutating func refuseMissingRights(at place: YAMLPlace) {
        let message = "the rights of a token are empty, which would let it do everything. Write its rights, or \"*\" for all"
        errors.append(.refusal(place.inFile(name), key: SettingKey.httpTokens.path, message))
    }

    private mutating func read(_ token: [UInt8], _ members: [YAMLNode.Entry], _ place: YAMLPlace) throws(AccessToken.Problem) {
        var rights = ""
        var user: RedisUser?
        var database: Int?
        for member in members {
            guard let text = member.value.text else {
                // To pass over the rights would give the token all of them.
                if member.value.content != .null { return add(member.value.place, "expected text, found \(member.value.kind)") }
                continue
            }
            switch member.key {
            case "rights": rights = text
            case "connection_string":
                guard let url = try? RedisURL(text), url.user?.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) != false else {
                    return add(member.value.place, "expected redis://[user:password@]host[:port][/database]")
                }
                // The default user stands for the proxy's own credentials.
                if let name = url.user, name != "default" { user = RedisUser(name: Array(name.utf8), password: Secret(url.password ?? [])) }
                database = url.database
                servers.insert(Self.server(of: url))
            case "srh_id", "max_connections": break
            default: add(member.keyPlace, "unknown key of a token; known are rights, connection_string, srh_id and max_connections")
            }
        }
        // A file of serverless-redis-http names servers, and no rights.
        let isOfServer = !members.contains { $0.key == "rights" } && members.contains { $0.key == "connection_string" && $0.value.text != nil }
        guard isOfServer || !rights.allSatisfy(\.isWhitespace) else { return refuseMissingRights(at: place) }
        tokens.append(try AccessToken(token, rights: rights, database: database, redisUser: user))
    }
}
