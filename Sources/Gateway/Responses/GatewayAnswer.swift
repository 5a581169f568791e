import Bytes
import HTTP1

/// A response composed without Redis: a refusal or a failure, with a machine-readable reason.
///
/// The body is `{"error":{"status":403,"message":"…"}}`, except for ``options`` and a few others. These two members are stable;
/// the messages are for people. Where Webdis sends the same status with an empty body, only the body differs.
public struct GatewayAnswer: Error, CustomStringConvertible {
    public let status: Int
    /// The message in the JSON body; empty for a response without a body.
    public let message: StaticString
    /// Complete field lines that belong to this status.
    private let fields: StaticString
    /// A body other than an error.
    private let content: (type: StaticString, body: StaticString)?

    /// Creates the response to an invalid HTTP request. The connection must be closed afterwards.
    public init(_ problem: HTTPProblem) { self.init(status: problem.status, message: problem.message) }

    /// Whether it tells a browser what pages of other origins may request (https://fetch.spec.whatwg.org/#cors-preflight-fetch).
    private let isPreflight: Bool
    /// Whether Webdis would not have refused, so that its dialect has the message too.
    private let isOurs: Bool

    public init(
        status: Int, message: StaticString, fields: StaticString = "", isPreflight: Bool = false, isOurs: Bool = false,
        content: (type: StaticString, body: StaticString)? = nil
    ) {
        self.isPreflight = isPreflight
        self.isOurs = isOurs
        self.status = status
        self.message = message
        self.fields = fields
        self.content = content
    }

    /// Returns the message for a WebSocket client; for Webdis it is the reason phrase of the status.
    func webSocketText(_ rules: GatewayRules) -> StaticString { rules.isWebdis && !isOurs ? HTTPStatus.reason(webSocketStatus(rules)) : message }

    /// The beginning of a raw error. It has no status, so its code must tell that a write may have run.
    func webSocketCode(_ rules: GatewayRules) -> StaticString { status == Self.outcomeUnknown.status && !rules.isWebdis ? "-UNKNOWN " : "-ERR " }

    func webSocketStatus(_ rules: GatewayRules) -> Int { rules.isWebdis && status == 501 ? 403 : rules.isWebdis ? webdisStatus : status }

    /// Returns whether the connection closes after this response. Webdis closes it after every 400, because it sends that status
    /// for invalid HTTP.
    func endsConnection(_ rules: GatewayRules) -> Bool { rules.isWebdis && webdisStatus == 400 }

    /// The status that Webdis sends in the same case. It has one status for all invalid HTTP, and no 401.
    private var webdisStatus: Int {
        switch status {
        case 401, 421: 403
        case 414, 431, 501, 505: 400
        default: status
        }
    }

    public var description: String { "\(status) \(message)" }

    /// The same for the log, which need not keep to the words of Upstash.
    public var reason: String { fields.description == Self.wrongToken.fields.description ? "\(self): the token is wrong" : description }

    /// Whether the client was refused: it has not authenticated, lacks the rights, or uses another server's name.
    public var refusesClient: Bool { status == 401 || status == 403 || status == 421 }

    /// Who was refused, for the log. It is a class because every request passes an optional answer around, whose size costs time.
    private final class RefusedClient: Sendable {
        let user: [UInt8]?
        let forwardedAddress: String?

        init(user: [UInt8]?, forwardedAddress: String?) {
            self.user = user
            self.forwardedAddress = forwardedAddress
        }
    }

    private var refused: RefusedClient?

    /// The user name that the refused client has shown; nil if it has shown none. Untrusted text.
    public var user: [UInt8]? { refused?.user }
    /// The address of the refused client; nil unless a proxy has named it.
    public var forwardedAddress: String? { refused?.forwardedAddress }

    /// Returns this response with the name that the client has shown.
    func naming(_ user: [UInt8]?, forwardedAddress: String? = nil) -> GatewayAnswer {
        guard refusesClient else { return self }
        var answer = self
        answer.refused = RefusedClient(user: user, forwardedAddress: forwardedAddress)
        return answer
    }

    /// Returns this response with the name and the address of `client`.
    func naming(_ client: GatewayClient) -> GatewayAnswer {
        refusesClient ? naming(user ?? client.user, forwardedAddress: client.address.forwardedText) : self
    }

    /// Returns this response with the name and the address of the request's client.
    func naming(_ head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules) -> GatewayAnswer {
        refusesClient ? naming(GatewayClient(head, in: bytes, peer: peer, rules, keepsLogin: true)) : self
    }

    /// 200: the response to OPTIONS on any target, which a browser requests before the actual request.
    public static let options = GatewayAnswer(status: 200, message: "", fields: "Content-Type: text/html\r\n", isPreflight: true)
    /// 200: the policy that Flash requests before it connects to another server. Webdis allows everyone.
    public static let crossDomainPolicy = GatewayAnswer(
        status: 200, message: "",
        content: (
            "application/xml",
            """
            <?xml version="1.0"?>
            <!DOCTYPE cross-domain-policy SYSTEM "http://www.macromedia.com/xml/dtds/cross-domain-policy.dtd">
            <cross-domain-policy>
            <allow-access-from domain="*" />
            </cross-domain-policy>

            """
        ))
    /// 429: see ``RateLimit``.
    ///
    /// - Parameter seconds: when the next command will be accepted.
    public static func tooManyRequests(after seconds: Int) -> GatewayAnswer {
        let fields: [StaticString] = [
            "Retry-After: 1\r\n", "Retry-After: 2\r\n", "Retry-After: 3\r\n", "Retry-After: 4\r\n", "Retry-After: 5\r\n", "Retry-After: 6\r\n",
        ]
        return GatewayAnswer(
            status: 429, message: "too many commands a second from this client; the command was not run",
            fields: fields[min(max(seconds, 1), fields.count) - 1])
    }
    /// 421: the request names a host other than this server (DNS rebinding).
    public static let closedService = GatewayAnswer(
        status: 421, message: "the service of that name is gone, or has no password and so needs a port of its own; see listen.address")
    public static let misdirected = GatewayAnswer(status: 421, message: "this server does not go by that name; see http.hosts")
    /// 426: see ``WebSocketHandshake``.
    static let webSocketVersion = GatewayAnswer(
        status: 426, message: "only version 13 of WebSocket is spoken here", fields: "Sec-WebSocket-Version: 13\r\n")
    /// 400: Redis might read a significant word differently (``CommandWords``).
    static let unreadableWord = GatewayAnswer(status: 400, message: "a command, subcommand or option holds a byte that is no visible ASCII")
    /// 403: see ``HelloChannel``.
    static let helloChannel = GatewayAnswer(status: 403, message: "nobody may publish on the channel by which sentinels say who is the master")
    /// 403: see ``OriginRules``.
    static let foreignPage = GatewayAnswer(status: 403, message: "pages of this origin may not use this server; see http.cors_origins")
    /// 502: Redis rejects the user that a rule assigns to this login.
    public static let redisUserRefused = GatewayAnswer(
        status: 502, message: "Redis refuses the user and password that http.acl gives to this login; the command was not run")
    /// 401, with the body that Upstash sends. The challenge tells a wrong token from a missing one (RFC 6750, section 3.1).
    public static let wrongToken = GatewayAnswer(status: 401, message: "Unauthorized", fields: "WWW-Authenticate: Bearer error=\"invalid_token\"\r\n")
    static let missingToken = GatewayAnswer(status: 401, message: "Unauthorized", fields: "WWW-Authenticate: Bearer\r\n")
    static let wrongLogin = GatewayAnswer(
        status: 401, message: "the user name or the password is wrong; unless a user is configured, send the password as in curl -u :PASSWORD",
        fields: unauthorized.fields)
    static let wrongPassword = GatewayAnswer(status: 401, message: "WRONGPASS wrong password, or this user has no token here")
    /// 400, as from Upstash: the token is read-only.
    static let readOnlyToken = GatewayAnswer(status: 400, message: "NOPERM this token may only run commands that change nothing")
    public static let methodNotAllowed = GatewayAnswer(
        status: 405, message: "commands are run with GET, HEAD, POST and PUT", fields: "Allow: GET, HEAD, POST, PUT, OPTIONS\r\n")
    public static let unknownMethod = GatewayAnswer(status: 501, message: "this method is not known here")
    public static let readOnlyMethod = GatewayAnswer(
        status: 405, message: "this command may change something and needs POST or PUT", fields: "Allow: POST, PUT\r\n")
    /// 401: the credentials are missing.
    public static let unauthorized = GatewayAnswer(
        status: 401, message: "a user name and password are required",
        fields: "WWW-Authenticate: Basic realm=\"mastergate\", charset=\"UTF-8\"\r\n")
    /// 403: the client may not run this command, or may not connect at all.
    public static let forbidden = GatewayAnswer(status: 403, message: "this is not allowed here; see http.acl, and the rights of a token")
    /// 403: a trusted proxy has named a client that may not connect.
    public static let addressNotAllowed = GatewayAnswer(status: 403, message: "the client's address is not allowed here; see http.forwarded_allow")
    /// 403: an allowlist or a rule cannot judge the client.
    static let clientIsHidden = GatewayAnswer(
        status: 403,
        message: """
            a proxy has passed this request on, and the client's address is not known; add the proxy to http.trusted_proxies and let it write \
            the header of http.forwarded_header, or add http.trusted_proxies to client.accepted_gaps
            """,
        isOurs: true)
    static let clientIsUnnamed = GatewayAnswer(
        status: 403,
        message: """
            a trusted proxy has named no client, and is not in http.forwarded_allow itself; let it write the header of http.forwarded_header, \
            or add http.trusted_proxies to client.accepted_gaps
            """,
        isOurs: true)
    /// 403: see ``StrangerCheck``.
    static let forwardedWithoutLogin = GatewayAnswer(
        status: 403,
        message: """
            a proxy has passed this request on, and no login or allowlist keeps its clients out; set http.password, or add http.password to \
            client.accepted_gaps if the proxy asks for a login itself
            """,
        isOurs: true)
    /// 405: see ``RequestHead/hidesPage``.
    static let writeOfUnknownPage = GatewayAnswer(
        status: 405, message: "this browser does not say which page has sent the request, so GET may only read; use POST or PUT",
        fields: "Allow: POST, PUT\r\n", isOurs: true)
    static let endingOfWrite = GatewayAnswer(
        status: 400,
        message: """
            the ending of this path names a content type, and would not be written. If it belongs to the key or the value, write its dot as \
            %2E, as in /SET/app%2Ecss. If not, drop it, as in /SET/app, and choose the content type of the answer with ?type=
            """,
        isOurs: true)
    /// 400, as from Upstash: JavaScript writes `undefined` so.
    static let nullArgument = GatewayAnswer(status: 400, message: "ERR null args are not supported; send the text null in quotes if it is meant")
    /// 400: see ``QueryOptions``.
    static let strayExpiry = GatewayAnswer(
        status: 400, message: "an expiry in the query works only for SET and GETEX in the path; make it a part of the command", isOurs: true)
    /// 400: see ``QueryOptions``.
    static let strayCondition = GatewayAnswer(
        status: 400, message: "NX and XX in the query work only for SET in the path; make them a part of the command, which was not run")
    static let optionInPlaceOfValue = GatewayAnswer(
        status: 400, message: "the request has options and no value, so it was not run; to store an empty value, use PUT with an empty body",
        isOurs: true)
    /// 400 and 412: see ``Preconditions``.
    static let conditionOfWrite = GatewayAnswer(
        status: 400,
        message: """
            a write cannot heed If-Match, If-None-Match, If-Unmodified-Since or Content-Range, so it was not run; use ?NX or ?XX with SET, \
            SETRANGE, or a script
            """)
    static let valueHasChanged = GatewayAnswer(status: 412, message: "the answer no longer has the ETag that If-Match names; ask without it")
    /// 406: the answer to a read would be misread.
    static let valueIsNoText = GatewayAnswer(
        status: 406, message: "the reply has bytes that are no UTF-8, which JSON cannot hold; ask with ?encoding=base64, or as .bin or .raw")
    static let elementHasLines = GatewayAnswer(
        status: 406, message: "an element has a line break, so it would look like several; choose a separator with ?sep=, or ask for JSON")
    /// 405: see ``GatewayRules/onlyReads(for:)``.
    static let writeOfElement = GatewayAnswer(
        status: 405, message: "a link, an image or another element of a page may only read; use fetch(), or a form with POST",
        fields: "Allow: POST, PUT\r\n")
    /// 403: see ``ScriptCommand``.
    static let scriptBeyondRules = GatewayAnswer(
        status: 403, message: "scripts are refused, because they could run a command that the rules deny; see http.acl", isOurs: true)
    /// 404: see ``BrowserFile``.
    static let noFile = GatewayAnswer(status: 404, message: "there is no such file here")
    /// 404: see ``BasePath``.
    static let notBelowBasePath = GatewayAnswer(status: 404, message: "everything here is below http.base_path")
    /// 200 and 503: see ``HealthQuestion``.
    public static let alive = GatewayAnswer(status: 200, message: "", content: ("text/plain; charset=utf-8", "ok\n"))
    public static let ready = GatewayAnswer(status: 200, message: "", content: ("text/plain; charset=utf-8", "ready\n"))
    public static let notReady = GatewayAnswer(
        status: 503, message: "", fields: "Retry-After: 1\r\n", content: ("text/plain; charset=utf-8", "no master at the moment\n"))
    public static let documentsUnknown = GatewayAnswer(
        status: 503, message: "", fields: "Retry-After: 1\r\n", content: ("text/plain; charset=utf-8", "the documents of Kubernetes are unknown\n"))
    /// 415: the request body is compressed (RFC 9110, section 15.5.16).
    static let bodyIsEncoded = GatewayAnswer(
        status: 415, message: "a request's body is taken as it is, without Content-Encoding", fields: "Accept-Encoding: identity\r\n")
    public static let requestTimeout = GatewayAnswer(status: 408, message: "the request took too long to arrive")
    public static let tooManyTopics = GatewayAnswer(status: 413, message: "the names of channels take more than failover.client_memory allows")
    public static let unrenderable = GatewayAnswer(status: 502, message: "the reply cannot be shown in this format")
    /// 503: nothing was sent to Redis, so the request may be repeated.
    public static let masterUnavailable = GatewayAnswer(
        status: 503, message: "there is no master at the moment; the command was not run", fields: "Retry-After: 1\r\n")
    public static let dropped = GatewayAnswer(
        status: 503, message: "the client closed its sending side while the command waited, so it was dropped; the command was not run",
        fields: "Retry-After: 1\r\n")
    public static let outOfFiles = GatewayAnswer(
        status: 503, message: "the proxy has reached its limit of open files (ulimit -n, LimitNOFILE); the command was not run",
        fields: "Retry-After: 1\r\n")
    public static let noReplica = GatewayAnswer(
        status: 503, message: "NOREPLICAS no replica is in step with the master (writes.without_replica); the command was not run",
        fields: "Retry-After: 1\r\n")
    public static let masterIsCutOff = GatewayAnswer(
        status: 503,
        message: """
            NOMASTER the master is cut off from a replica and from most sentinels, which may replace it \
            (if they are dead, set sentinel.on_quorum_loss: serve and reload); the command was not run
            """,
        fields: "Retry-After: 1\r\n")
    /// 413: the response to a batch has reached its size limit.
    static let batchTooLarge = GatewayAnswer(status: 413, message: "the answer is larger than http.max_reply allows; the command was not run")
    /// 503: all clients together hold as much memory as allowed. Nothing was sent to Redis.
    public static let outOfMemory = GatewayAnswer(
        status: 503, message: "the proxy is short of memory for large requests (memory.max, memory.unfinished); the command was not run",
        fields: "Retry-After: 1\r\n")
    /// 502: the same, after the command was run. A 503 would invite the client to run it again.
    public static let outOfMemoryForReply = GatewayAnswer(
        status: 502, message: "the proxy is short of memory for large replies (memory.max); the command was run")
    /// 504: the command was sent but no reply arrived, so it may have been run.
    public static let outcomeUnknown = GatewayAnswer(
        status: 504, message: "the connection to the master was lost; whether the command was run is unknown")

    /// `*` allows every other field except Authorization. Browsers treat it differently, so the fields known to be used are
    /// listed.
    private static let preflightFields: StaticString = """
        Allow: GET, HEAD, POST, PUT, OPTIONS\r
        Access-Control-Allow-Methods: GET, HEAD, POST, PUT, OPTIONS\r
        Access-Control-Allow-Headers: Authorization, Content-Type, Accept, Cache-Control, If-None-Match, Last-Event-ID, Range, X-Requested-With, Upstash-Encoding, Upstash-Response-Format, Upstash-Sync-Token, Upstash-Telemetry-Platform, Upstash-Telemetry-Retry, Upstash-Telemetry-Runtime, Upstash-Telemetry-Sdk, *\r
        Access-Control-Max-Age: 600\r

        """

    public func append(_ framing: ResponseFraming, _ rules: GatewayRules, to output: inout [UInt8]) {
        let status = rules.isWebdis ? webdisStatus : self.status
        rules.fields.appendStart(status, framing, to: &output)
        if isPreflight {
            // Webdis sends these two in reverse order here.
            if rules.isWebdis { framing.appendConnection(isWebdis: true, to: &output) }
            output.append(fields)
            if !rules.isWebdis { output.append(Self.preflightFields) }
            if !rules.isWebdis { framing.appendConnection(isWebdis: false, to: &output) }
            output.append("Content-Length: 0\r\n\r\n" as StaticString)
            return
        }
        if !rules.isWebdis || (status != 403 && status != 405) { output.append(fields) }
        if let content {
            framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
            ResponseHead.appendField("Content-Type", content.type, to: &output)
            output.append("Content-Length: " as StaticString)
            Decimal.append(content.body.utf8CodeUnitCount, to: &output)
            output.append("\r\n\r\n" as StaticString)
            if !framing.omitsBody { output.append(content.body) }
            return
        }
        guard message.utf8CodeUnitCount > 0, !rules.isWebdis || status == 504 || isOurs else {
            framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
            output.append("Content-Length: 0\r\n\r\n" as StaticString)
            return
        }
        output.append("Content-Type: application/json\r\n" as StaticString)
        framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        let length = ContentLengthField(expecting: message.utf8CodeUnitCount + 40, in: &output)
        // These are our own texts, which need no escaping.
        if framing.isUpstash {
            output.append("{\"error\":\"" as StaticString)
            output.append(message)
            output.append("\"}" as StaticString)
        } else {
            output.append("{\"error\":{\"status\":" as StaticString)
            Decimal.append(status, to: &output)
            output.append(",\"message\":\"" as StaticString)
            output.append(message)
            output.append("\"}}" as StaticString)
        }
        length.close(keepingBody: !framing.omitsBody, in: &output)
    }
}
