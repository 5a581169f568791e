import Access
import Bytes
import Testing

@testable import Gateway

@Suite("Strangers behind a browser or a web server") struct StrangerTests {
    private static let browser = "User-Agent: Mozilla/5.0\r\n"
    private static let outsider = "X-Forwarded-For: 203.0.113.9\r\n"
    private static let login = "Authorization: Basic YXBwOnB3\r\n"  // app:pw

    private func ranges(_ texts: String...) throws -> [CIDRRange] { try texts.map(CIDRRange.init(parsing:)) }
    private func access(_ texts: String...) throws -> CommandAccess { CommandAccess(rules: try texts.map(CommandRule.init(parsing:))) }

    private func status(
        _ fields: String, _ rules: GatewayRules, line: String = "GET /GET/k", host: String = "10.9.0.4", from peer: String = "127.0.0.1"
    )
        -> Int?
    {
        taken("\(line) HTTP/1.1\r\nHost: \(host)\r\n\(fields)\r\n", rules, from: peer)
    }

    @Test("a script of the gateway's own origin may write, also by Safari's WebSocket", arguments: ["empty", "websocket", "image"])
    func ownScript(destination: String) {
        let fields = Self.browser + "Sec-Fetch-Site: same-origin\r\nSec-Fetch-Dest: \(destination)\r\n"
        #expect(status(fields, GatewayRules(), line: "GET /FLUSHALL") == (destination == "image" ? 405 : nil))
    }

    @Test("a GET of a browser that hides its page may only read") func hiddenPage() {
        let write = "GET /FLUSHALL"
        #expect(status(Self.browser, GatewayRules(), line: write) == 405)
        #expect(status(Self.browser + "Referer: \r\n", GatewayRules(), line: write) == 405)
        #expect(status(Self.browser, GatewayRules(), line: "GET /FLUSHALL?_token=x") != nil)
        #expect(
            status(Self.browser + Self.login, GatewayRules(credentials: Credentials(user: "app", password: Secret(utf8: "pw"))), line: write) == 405)
        #expect(status(Self.browser, GatewayRules(isWebdis: true, checksOrigins: true), line: write) == 405)
        #expect(status(Self.browser, GatewayRules()) == nil && status(Self.browser, GatewayRules(), line: "POST /FLUSHALL") == nil)
        for proof in ["Sec-Fetch-Site: none\r\n", "Referer: http://10.9.0.4/page\r\n"] {
            #expect(status(Self.browser + proof, GatewayRules(), line: write) == nil)
        }
        for rules in [GatewayRules(isWebdis: true), GatewayRules(origins: OriginRules(["*"]))] {
            #expect(status(Self.browser, rules, line: write) == nil)
        }
        #expect(status(Self.browser + "Authorization: Bearer t\r\n", GatewayRules(token: Secret(utf8: "t")), line: write) == nil)
    }

    @Test("a write does not lose the ending of a file's name") func ending() {
        for line in ["GET /SET/app.css/x.js", "POST /DEL/logo.png", "GET /1/SET/lang/Node.js", "POST /EVAL/x/1/7.css"] {
            #expect(
                status("", GatewayRules(), line: line) == 400
                    && status("", GatewayRules(isWebdis: true), line: line.replacing("POST", with: "GET")) == nil)
        }
        for line in ["GET /GET/app.css", "POST /DEL/logo%2Epng", "POST /INCR/n.txt", "GET /SUBSCRIBE/news.js", "GET /PING.html"] {
            #expect(status("", GatewayRules(), line: line) == nil)
        }
        for line in ["POST /BLPOP/q/1.bin", "POST /EVAL/x/0.html"] { #expect(status("", GatewayRules(), line: line) == nil) }
    }

    @Test("without a login, a browser must use a name that nobody else can point here") func rebinding() throws {
        let open = GatewayRules(allowlist: Allowlist(try ranges("10.0.0.0/8")))
        #expect(status(Self.browser, open, host: "other.example:7379") == 421 && status(Self.browser, open, host: "other") == 421)
        #expect(status(Self.browser, open, host: "gate.shop.svc.:7379") == nil && status(Self.browser, open) == nil)
        #expect(status("User-Agent: node\r\nSec-Fetch-Mode: cors\r\n", open, host: "gate.example") == nil)
        #expect(status(Self.browser, GatewayRules(hosts: [Array("gate.example".utf8)]), host: "gate.example") == nil)
        let byRule = GatewayRules(access: try access("-*", "auth=app:pw +*"))
        #expect(status(Self.browser, byRule, host: "gate.example") == 401 && status(Self.browser + Self.login, byRule, host: "gate.example") == nil)
    }

    @Test(
        "a forwarded request needs a login, a list or a rule",
        arguments: [
            "X-Forwarded-For: 10.1.0.5", "Forwarded: for=10.1.0.5", "X-Real-IP: 10.1.0.5", "CF-Connecting-IP: 10.1.0.5", "Fly-Client-IP: 10.1.0.5",
            "Via: 1.1 web",
        ])
    func forwarded(field: String) throws {
        let fields = field + "\r\n"
        #expect(status(fields, GatewayRules()) == 403)
        #expect(status(fields, GatewayRules(access: try access("-flushall"))) == 403)
        #expect(status(fields, GatewayRules(acceptsStrangers: true)) == nil)
        #expect(status(fields, GatewayRules(allowlist: Allowlist(CIDRRange.everything))) == nil)
        #expect(status(fields, GatewayRules(access: try access("-*", "+get"))) == nil)
        #expect(status(fields + Self.login, GatewayRules(credentials: Credentials(user: "app", password: Secret(utf8: "pw")))) == nil)
        let certified = GatewayRules(certifiesOtherMachines: true)
        #expect(status(fields, certified, from: "10.0.0.2") == nil && status(fields, certified) == 403)
    }

    @Test("an allowlist or a rule judges the client behind a proxy, or refuses") func hiddenClient() throws {
        let (list, proxy) = (Allowlist(try ranges("127.0.0.1", "10.0.0.0/8")), try ranges("127.0.0.1"))
        let insider = "X-Forwarded-For: 10.1.0.5\r\n"
        let trusting = GatewayRules(trustedProxies: proxy, allowlist: list)
        #expect([insider, "", Self.outsider, "X-Real-IP: 10.1.0.5\r\n"].map { status($0, trusting) } == [nil, nil, 403, 403])
        #expect(status(insider, GatewayRules(allowlist: list)) == 403)
        #expect(status(insider, GatewayRules(access: try access("-*", "ip=127.0.0.1 +*"))) == 403)
        #expect(status(Self.outsider, GatewayRules(allowlist: list, acceptsHiddenClients: true)) == nil)
        #expect(status(Self.outsider, GatewayRules(forwardedAllowlist: Allowlist(CIDRRange.everything), allowlist: list)) == nil)
        let listing = GatewayRules(trustedProxies: proxy, forwardedAllowlist: Allowlist(try ranges("10.0.0.0/8")), hasHealth: true)
        #expect(status("", listing) == 403 && status("", listing, line: "GET /readyz") == nil && status("", listing, from: "10.0.0.9") == nil)
    }

    @Test(
        "a client that is kept to keys hears of no others", arguments: ["/SUBSCRIBE/__subkeyevent@0__:hset", "/PSUBSCRIBE/__sub*", "/PSUBSCRIBE/__*"])
    func subkeys(path: String) throws {
        let rules = GatewayRules(access: try access("~app:*"))
        #expect(status("", rules, line: "GET " + path) == 403 && status("", rules, line: "GET /PSUBSCRIBE/__subject*") == nil)
    }
}
