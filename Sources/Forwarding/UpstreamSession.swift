import RESP

/// How to set up a link to a Redis server before its first command.
public struct UpstreamHandshake: Sendable {
    /// Credentials for Redis. Without a password, no AUTH is sent.
    public var user: [UInt8]?
    public var password: [UInt8]?
    /// The client's user that the link is authenticated as in the end; nil for the proxy's own.
    public var client: Client?
    /// Whether the client's credentials are sent first, not after the setup by the proxy's own user: needed if the proxy has none
    /// and the server requires some.
    public var clientComesFirst: Bool
    /// Logical database, chosen by SELECT unless it is 0.
    public var database: Int
    /// 2, or 3 to be chosen by HELLO.
    public var protocolVersion: Int
    /// The link's name in CLIENT LIST; not set if empty.
    public var clientName: [UInt8]
    /// Whether to send a HELLO to learn the server's ``UpstreamSession/facts``.
    public var asksForFacts: Bool
    /// Whether to ask for the link's id if no HELLO reports it.
    public var asksForID: Bool
    /// Whether to send a HELLO in any case, for the link's id and the server's version. CLIENT ID would be counted with the clients'
    /// own, and a user may lack the right to it.
    public var greets = false
    /// Whether to accept a server that does not reveal its role without a password.
    public var takesUndisclosedRole = false
    /// Whether to fail if the server requires a password.
    public var mustBeServed = false
    /// Whether to fail if the server requires no password: it would keep serving this link even when it requires one.
    public var mustBeRefused = false
    /// Whether to fail while the server is loading its data. Later, its `-LOADING` could not be told from a script's error.
    public var waitsForData = false
    /// The user that selects the database if the client's own user may not. It is authenticated first, and the client last.
    public var introducer: Client?
    /// Whether the server is a replica that shall answer reads. One of a cluster does so only after READONLY; others refuse that, which
    /// does no harm.
    public var isForReplica = false
    /// Whether to fail if the server's HELLO names another mode than `cluster`: it has taken the address of a node.
    public var mustBeInCluster = false
    /// Whether the server must report that it is a master. Off for a fixed server, which is trusted to be one.
    public var verifiesRole: Bool
    /// Whether to ask for the ``UpstreamSession/stream`` even if the role is not verified.
    public var asksForStream = false

    /// Credentials that a client has sent to Redis itself.
    public struct Client: Sendable {
        public var user: [UInt8]?
        public var password: [UInt8]

        public init(user: [UInt8]?, password: [UInt8]) {
            self.user = user
            self.password = password
        }
    }

    public init(
        user: [UInt8]? = nil, password: [UInt8]? = nil, client: Client? = nil, clientComesFirst: Bool = false, database: Int = 0,
        protocolVersion: Int = 2,
        clientName: [UInt8] = [], asksForFacts: Bool = false, asksForID: Bool = false, verifiesRole: Bool = true
    ) {
        self.asksForFacts = asksForFacts
        self.asksForID = asksForID
        self.client = client
        self.clientComesFirst = clientComesFirst
        self.verifiesRole = verifiesRole
        self.user = user
        self.password = password
        self.database = database
        self.protocolVersion = protocolVersion
        self.clientName = clientName
    }
}

/// Why a link cannot be used.
public enum HandshakeFailure: Error, Sendable, Equatable, CustomStringConvertible {
    /// AUTH was refused, or is required; with Redis's error text.
    case authentication(String)
    /// The server is not a master, or no longer; with its reply.
    case notMaster(String)
    /// SELECT or HELLO was refused; with Redis's error text, which the client gets.
    case refused(String)
    /// The server requires no password, but the link was for clients that it refuses.
    case servedWithoutPassword
    /// The server requires a password first, but the client's was not sent first.
    case passwordMustComeFirst
    /// The server has reached its connection limit; with its error text.
    case full(String)
    /// The server violated the protocol.
    case malformed(String)

    public var description: String {
        switch self {
        case .authentication(let text): "authentication: \(text)"
        case .notMaster(let text): "not a master: \(text)"
        case .refused(let text): "refused: \(text)"
        case .servedWithoutPassword: "the server serves without a password"
        case .passwordMustComeFirst: "the server wants the client's password first"
        case .full(let text): text
        case .malformed(let text): "protocol: \(text)"
        }
    }
}

/// The start of a link to a Redis server: credentials, protocol, database, name, and the proof that it is a master.
///
///     opened ──AUTH HELLO SELECT SETNAME ROLE, in one write──▶ settling ──ROLE says master──▶ ready
///                                                     │ └─ROLE refused──▶ HELLO asked, or INFO ──▶ ready
///                                                     └──refusal──▶ failed
///
/// Source: https://redis.io/docs/latest/develop/reference/sentinel-clients/ (step 3: verify the role).
public struct UpstreamSession: ~Copyable {
    public enum Outcome: Sendable, Equatable {
        case settling
        /// More must be asked: send this.
        case ask([UInt8])
        case ready
        case failed(HandshakeFailure)
    }

    private enum Awaited {
        case authentication
        case greeting(isNeeded: Bool)
        case ignored, identity, database, data, role, greetedRole, information, sign, stream
    }

    /// The server's reply to HELLO; nil if it was not asked, or does not know the command.
    public private(set) var facts: ReplyValue?
    /// Nil if the server was not asked, or has not told.
    public private(set) var serverVersion: ServerVersion?
    /// Whether the server requires a password.
    public private(set) var demandsPassword = false
    /// The link's id at the server; nil if unknown. Source: https://redis.io/docs/latest/commands/client-id/
    public private(set) var clientID: Int?
    /// Nil unless the server has answered ROLE as a master.
    package private(set) var stream: RestartSigns.Stream?
    /// Whether the server has passed all checks. Other replies may still be awaited.
    private var hasPassed = false
    private var replies = ReplyStream(bytesMax: 1 << 20)
    private var awaited: [Awaited] = []
    private var handshake = UpstreamHandshake()
    private var showsClientLast = false
    private var lastLogin: UpstreamHandshake.Client?
    private var keepsFacts = false

    public init() {}

    /// Unanswered requests that MONITOR shows: all but AUTH.
    public var shownCount: Int { awaited.count { if case .authentication = $0 { false } else { true } } }

    /// Returns the first requests on the link.
    public mutating func opened(_ handshake: UpstreamHandshake) -> [UInt8] {
        var output: [UInt8] = []
        self.handshake = handshake
        let showsClientFirst = handshake.client != nil && handshake.clientComesFirst && handshake.introducer == nil
        showsClientLast = handshake.client != nil && !showsClientFirst
        if let password = handshake.password { authenticate(handshake.user, password, &output) }
        if let introducer = handshake.introducer { authenticate(introducer.user, introducer.password, &output) }
        if let client = handshake.client, showsClientFirst { authenticate(client.user, client.password, &output) }
        keepsFacts = handshake.protocolVersion == 3 || handshake.asksForFacts
        if keepsFacts || handshake.greets {
            output += request("HELLO", String(handshake.protocolVersion), awaiting: .greeting(isNeeded: handshake.protocolVersion == 3))
        } else if handshake.asksForID {
            output += request("CLIENT", "ID", awaiting: .identity)
        }
        if handshake.database != 0 { output += request("SELECT", String(handshake.database), awaiting: .database) }
        if !handshake.clientName.isEmpty {
            CommandWriter.append([Array("CLIENT".utf8), Array("SETNAME".utf8), handshake.clientName], to: &output)
            awaited.append(.ignored)
        }
        if handshake.isForReplica { output += request("READONLY", awaiting: .ignored) }
        // While loading its data, the server answers ROLE, but not PING.
        if handshake.verifiesRole, handshake.waitsForData { output += request("PING", awaiting: .data) }
        if handshake.asksForStream, !handshake.verifiesRole { output += request("ROLE", awaiting: .stream) }
        output += handshake.verifiesRole ? request("ROLE", awaiting: .role) : request("PING", awaiting: .sign)
        // Last, because the client's user may not be permitted to run the rest.
        if showsClientLast { lastLogin = handshake.client }
        return output
    }

    private mutating func request(_ words: String..., awaiting reply: Awaited) -> [UInt8] {
        awaited.append(reply)
        return CommandWriter.encode(words.map { Array($0.utf8) })
    }

    /// Returns the outcome once all else is answered. Only then is the client's AUTH sent: from 7.2 on, a server that has replies to send
    /// gives none to an AUTH that fails (`addAuthErrReply` in `acl.c`).
    private mutating func finished() -> Outcome {
        guard let client = lastLogin.take() else { return .ready }
        var output: [UInt8] = []
        authenticate(client.user, client.password, &output)
        return .ask(output)
    }

    private mutating func authenticate(_ user: [UInt8]?, _ password: [UInt8], _ output: inout [UInt8]) {
        CommandWriter.appendAuthentication(user: user, password: password, to: &output)
        awaited.append(.authentication)
    }

    /// Handles what the server sent before the link was ready.
    public mutating func received(_ bytes: UnsafeRawBufferPointer) -> Outcome {
        replies.append(bytes)
        do {
            while let reply = try replies.next() {
                guard !awaited.isEmpty else { return .failed(.malformed("a reply that nobody asked for")) }
                if case .error(let text) = reply {
                    if text.hasPrefix("NOAUTH") {
                        demandsPassword = true
                        if handshake.mustBeServed { return .failed(.authentication(text)) }
                        if showsClientLast { return .failed(.passwordMustComeFirst) }
                    }
                    // Sent without a request, before the server closes the connection.
                    if text.hasPrefix("ERR max number of clients") { return .failed(.full(text)) }
                }
                let outcome = settle(awaited.removeFirst(), reply)
                // The link is ready only once nothing is awaited.
                if outcome == .ready { hasPassed = true } else if outcome != .settling { return outcome }
                if hasPassed, awaited.isEmpty { return finished() }
            }
        } catch {
            return .failed(.malformed("\(error.kind)"))
        }
        return .settling
    }

    private static func id(in facts: ReplyValue) -> Int? {
        if case .integer(let id) = facts["id"] { Int(exactly: id) } else { nil }
    }

    private static func stream(in role: ReplyValue) -> RestartSigns.Stream? {
        guard let parts = role.elements, parts.count >= 3, parts[0].text == "master", case .integer(let offset) = parts[1] else { return nil }
        return RestartSigns.Stream(offset: UInt64(clamping: offset), hasReplica: parts[2].elements?.isEmpty == false)
    }

    /// Returns whether the error says that the server runs nothing until it has its data.
    private static func isWithoutData(_ text: String) -> Bool { text.hasPrefix("LOADING") || text.hasPrefix("MASTERDOWN") }

    private static func isRefusal(_ reply: ReplyValue) -> Bool { if case .error(let text) = reply { text.hasPrefix("NOAUTH") } else { false } }

    private mutating func settle(_ awaited: Awaited, _ reply: ReplyValue) -> Outcome {
        switch (awaited, reply) {
        case (.authentication, .error(let text)) where NeedlessPassword.isMeant(by: text): break
        case (.authentication, .error(let text)): return .failed(.authentication(ErrorText.withoutArguments(text)))
        case (.database, .error(let text)), (.greeting(isNeeded: true), .error(let text)): return .failed(.refused(text))
        case (.greeting, .map), (.greeting, .array):
            if handshake.mustBeInCluster, let mode = reply.fields?["mode"], mode != "cluster" {
                return .failed(.notMaster("HELLO names the mode \(mode)"))
            }
            if keepsFacts { facts = reply }
            (clientID, serverVersion) = (Self.id(in: reply), ServerVersion(reply))
        case (.greeting, .error(let text)) where text.hasPrefix("ERR unknown command"): serverVersion = .beforeHello
        case (.identity, .integer(let id)): clientID = Int(exactly: id)
        case (.data, .error(let text)) where Self.isWithoutData(text),
            (.sign, .error(let text)) where handshake.waitsForData && Self.isWithoutData(text):
            return .failed(.notMaster(text))
        // Any reply is a sign of life. If the server requires AUTH, the client itself may send it.
        case (.sign, _) where handshake.mustBeRefused && !Self.isRefusal(reply), (.role, _) where handshake.mustBeRefused && !Self.isRefusal(reply):
            return .failed(.servedWithoutPassword)
        case (.sign, _): return .ready
        // Clients will send their own passwords. Until then, the server runs nothing but AUTH.
        case (.role, .error(let text)) where handshake.takesUndisclosedRole && text.hasPrefix("NOAUTH"): return .ready
        // HELLO reports the role as well, to every user and even during a long script.
        case (.role, .error(let text)) where text.hasPrefix("NOPERM") || text.hasPrefix("BUSY") || text.hasPrefix("ERR unknown command"):
            return .ask(request("HELLO", String(handshake.protocolVersion), awaiting: .greetedRole))
        case (.greetedRole, .error):
            return .ask(request("INFO", "replication", awaiting: .information))
        case (.greetedRole, _):
            return reply.fields?["role"] == "master" ? .ready : .failed(.notMaster("HELLO names no master"))
        case (.role, .error(let text)), (.information, .error(let text)):
            return .failed(text.hasPrefix("NOAUTH") ? .authentication(text) : .notMaster(text))
        case (.stream, _): stream = Self.stream(in: reply)
        case (.role, _):
            stream = Self.stream(in: reply)
            let kind = reply.elements?.first?.text
            return kind == "master" ? .ready : .failed(.notMaster("ROLE answers \(kind ?? "nothing known")"))
        case (.information, _):
            let isMaster = reply.text?.split(whereSeparator: \.isNewline).contains("role:master") ?? false
            return isMaster ? .ready : .failed(.notMaster("INFO replication names no master"))
        case (.authentication, _), (.greeting, _), (.database, _), (.identity, _), (.ignored, _), (.data, _): break
        }
        return .settling
    }
}
