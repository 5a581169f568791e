import Access
import Bytes
import EventLoop
import Gateway
import Logs
import Observability
import Sentinel
import Settings
import Watch

/// The admin port: health checks, metrics, the status page, and the operator's commands.
final class AdminEndpoint {
    /// Most commands tried through the gateway at a time, so that enough connections remain for probes.
    private static let trialsMax = 8
    /// Most connections that receive events about changes.
    private static let streamsMax = 16

    let control: ControlPlane
    private let admissions: AdmissionCounts
    private var trialCount = 0
    /// The number of the last turn; see ``nextTurn()``.
    private var turn = 0
    private var fullPace = LinePace(linesMax: 1, milliseconds: 10_000)
    /// Empty once another process has taken over.
    private(set) var listeners: [Listener] = []
    private var connections: [ObjectIdentifier: AdminConnection] = [:]

    /// - Parameter inherited: listening sockets handed over by another process. Those that fit are used.
    /// - Throws: ``IOError`` with the address that could not be bound.
    init(_ control: ControlPlane, _ admissions: AdmissionCounts, _ settings: Settings.Admin, _ inherited: inout InheritedSockets) throws(IOError) {
        self.control = control
        self.admissions = admissions
        listeners = try control.listen(at: settings.effectiveAddresses, front: "admin", &inherited) { [unowned self] in admit($0) }
        // Without an admin port nobody sees the history.
        if !listeners.isEmpty { control.gatherHistory { [weak self] in self?.statusChanged() } }
    }

    private func admit(_ accepted: AcceptedSocket) {
        let settings = control.settings.admin
        guard let ip = accepted.peer.ip, hasRoom() else { return accepted.refuse(with: []) }
        let isKnown = settings.allowlist.contains(ip)
        let mayCommand: Bool = isKnown && settings.takesCommands(from: ip)
        let connection = AdminConnection(self, accepted, isKnown: isKnown, mayCommand: mayCommand, token: settings.token)
        connections[ObjectIdentifier(connection)] = connection
    }

    /// Leaves the port to the successor. Prometheus and balancers keep their connections, and would go on seeing this process.
    func retire() {
        listeners = []
        for connection in Array(connections.values) { connection.retire() }
    }

    private func statusChanged() { for connection in connections.values { connection.statusChanged() } }

    /// Returns increasing numbers, by which connections are compared in age.
    func nextTurn() -> Int {
        turn += 1
        return turn
    }

    /// Returns whether another connection can be accepted. If there are too many, the one that has been idle longest is closed, so that
    /// probes are always answered.
    private func hasRoom() -> Bool {
        guard connections.count >= DescriptorBudget.adminConnectionsMax else { return true }
        noteFull()
        guard let oldest = oldest(.waiting) ?? oldest(.streaming) else { return false }
        oldest.leave()
        return true
    }

    /// Called when a connection begins to receive events. If there are too many, the oldest is closed. A browser reconnects by itself.
    func streamBegan() {
        guard connections.values.count(where: { $0.activity == .streaming }) > Self.streamsMax else { return }
        noteFull()
        oldest(.streaming)?.leave()
    }

    private func oldest(_ activity: AdminConnection.Activity) -> AdminConnection? {
        connections.values.filter { $0.activity == activity && $0.isOpen }.min { $0.idleSince < $1.idleSince }
    }

    private func noteFull() {
        let now = control.loop.nowMilliseconds
        let closed = fullPace.suppressedToTell(now: now) ?? 0
        if fullPace.takes(now: now) {
            control.log.warning("the admin port is full: the longest idle connection is closed", metadata: ["closed_before": "\(closed)"])
        }
    }

    func remove(_ connection: AdminConnection) { connections[ObjectIdentifier(connection)] = nil }

    /// Passes the page at `path` to `done` on the control loop, at once or when the worker loops have reported their counters.
    func page(_ path: String, query: String, _ done: @escaping (AdminPage) -> Void) {
        switch path {
        case "/livez": done(AdminPage(status: 200, text: "ok\n"))
        case "/readyz", "/healthz":
            let parameters: [String: String] = Self.parameters(in: query)
            let pool: String? = parameters["pool"]
            guard parameters["holding"] == "ok" else { return done(readiness(of: pool)) }
            Readiness.findHoldingPools(control) { [self] in done(readiness(of: pool, holding: $0)) }
        case "/status" where query == "format=text":
            StatusFacts.collect(control) { [control] in done(AdminPage(status: 200, text: StatusText.text(control, $0))) }
        case "/status":
            done(AdminPage(status: 200, contentType: "application/json", text: StatusPage.json(control)))
        case "/metrics":
            control.collectCounters(includingBuffers: true) { [self] counters in
                let text = MetricsPage.text(control, admissions, counters)
                done(AdminPage(status: 200, contentType: "text/plain; version=0.0.4; charset=utf-8", text: text))
            }
        case "/openapi.json":
            done(AdminPage(status: 200, contentType: "application/json", text: OpenAPIDocument.text))
        case "/":
            StatusFacts.collect(control) { [self] facts in
                switch query {
                case "format=json": done(AdminPage(status: 200, contentType: "application/json", text: StatusPage.json(control, facts)))
                case "part=body": done(AdminPage(status: 200, contentType: "text/html; charset=utf-8", text: StatusDocument.body(facts)))
                default: done(document { StatusDocument.html(facts, nonce: $0) })
                }
            }
        case "/try":
            let port = plainGatewayPorts.first?.addresses.first.map { Int($0.endpoint.port) }
            done(document { TryPage.html(nonce: $0, port: port) })
        case "/failover", "/pause", "/resume", "/reload", "/drain", "/upgrade", "/log_level", "/faults", "/allow_restore":
            done(AdminPage(status: 405, text: "this is a command: use PUT\n"))
        default: done(AdminPage(status: 404, text: "no such page; there are / /try /livez /readyz /healthz /status /metrics /openapi.json\n"))
        }
    }

    /// Returns the readiness of one pool, or of the process if `name` is nil.
    ///
    /// - Parameter holding: see ``Readiness/problem(_:holding:)``.
    private func readiness(of name: String?, holding: Set<Int>? = nil) -> AdminPage {
        guard let name else {
            let problem = Readiness.problem(control, holding: holding)
            let text = problem ?? Readiness.text(despite: control.health.findings)
            return AdminPage(status: problem == nil ? 200 : 503, text: text + "\n")
        }
        guard let pool = control.pools.current.first(where: { $0.name == name }) else { return noSuchPool("no such pool") }
        let problemOfPool: String? = (holding ?? []).contains(pool.context.pool) ? nil : Readiness.problem(of: pool, control)
        let problem = Readiness.problemOfProcess(control) ?? problemOfPool
        let text = problem ?? Readiness.text(despite: control.health.findings.filter { $0.pool == name })
        return AdminPage(status: problem == nil ? 200 : 503, text: text + "\n")
    }

    private func noSuchPool(_ text: String) -> AdminPage {
        AdminPage(status: 404, text: "\(text); served are: \(control.pools.current.map(\.name).joined(separator: ", "))\n")
    }

    /// Returns a page for browsers. Its policy allows only the page's own style and script.
    private func document(_ html: (_ nonce: String) -> String) -> AdminPage {
        let nonce = String(UInt64.random(in: 0 ... .max), radix: 36) + String(UInt64.random(in: 0 ... .max), radix: 36)
        var page = AdminPage(status: 200, contentType: "text/html; charset=utf-8", text: html(nonce))
        page.policy =
            "default-src 'none'; style-src 'nonce-\(nonce)'; script-src 'nonce-\(nonce)'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
        return page
    }

    /// The ports whose guards a tried command passes too. It has no certificate and no PROXY header, and no file mode stops it.
    private var plainGatewayPorts: [Entrance] {
        let settings = control.settings
        guard !settings.http.expectsProxyHeader else { return [] }
        return settings.httpEntrances.filter { $0.tls == nil && !$0.isUnixSocket && $0.service.name == settings.services.first?.name }
    }

    /// Runs `path=…` through the gateway as `login=…`, and passes on the response without its head.
    private func tryCommand(_ parameters: [String: String], _ peer: SocketAddress?, _ done: @escaping (AdminPage) -> Void) {
        let (path, login) = (parameters["path"] ?? "", parameters["login"] ?? "")
        guard path.hasPrefix("/"), (path + login).utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            return done(AdminPage(status: 400, text: "path= must be the path of a command, such as /SET/k/v\n"))
        }
        guard let ip = peer?.ip, control.settings.http.allowlist.contains(ip), plainGatewayPorts.contains(where: { $0.reach.contains(ip) }) else {
            return done(AdminPage(status: 403, text: "this client can use no plain port of the gateway by itself: see http.address and http.allow\n"))
        }
        guard trialCount < Self.trialsMax else { return done(AdminPage(status: 503, text: "too many commands are being tried\n")) }
        trialCount += 1
        control.tryCommand(path: path, login: login, peer: peer) { [self] response in
            trialCount -= 1
            let text = String(decoding: response, as: UTF8.self)
            guard let head = text.firstRange(of: "\r\n\r\n") else { return done(AdminPage(status: 504, text: "no answer within 5 seconds\n")) }
            let status = text.prefix { !$0.isNewline }.dropFirst("HTTP/1.1 ".count)
            done(AdminPage(status: 200, text: (status.hasPrefix("200") ? "" : "\(status)\n") + text[head.upperBound...]))
        }
    }

    /// Returns the decoded values of a query by their names.
    private static func parameters(in query: String) -> [String: String] {
        var parameters: [String: String] = [:]
        for part in query.split(separator: "&") {
            let name: Substring = part.prefix { $0 != "=" }
            parameters[String(name)] = String(decoding: PercentDecoding.bytes(of: Array(part.dropFirst(name.count + 1).utf8).span), as: UTF8.self)
        }
        return parameters
    }

    /// Runs a command that has come by HTTP.
    ///
    /// - Parameter peer: the client's address; nil behind a proxy.
    func command(_ path: String, query: String, from peer: SocketAddress?, _ done: @escaping (AdminPage) -> Void) {
        let parameters: [String: String] = Self.parameters(in: query)
        guard path != "/try" else { return tryCommand(parameters, peer, done) }
        // A command that misses its `master=` would act on every pool.
        guard Set(parameters.keys).isSubset(of: ["master", "force", "level", "state"]) else {
            return done(AdminPage(status: 400, text: "no such parameter; there are master=NAME, force=true, level= and state=\n"))
        }
        command(path, parameters, done)
    }

    /// Runs an operator's command, and passes the result to `done` on the control loop.
    func command(_ path: String, _ parameters: [String: String], _ done: @escaping (AdminPage) -> Void) {
        if let obstacle = control.tenure.obstacle, ["/failover", "/pause", "/resume", "/reload", "/faults"].contains(path) {
            return done(AdminPage(conflict: obstacle))
        }
        let poolName = parameters["master"]
        switch path {
        case "/drain":
            done(AdminPage(status: 200, text: "draining\n"))
            control.beginDrain()
        case "/upgrade":
            control.beginUpgrade { outcome in
                switch outcome {
                case .serves(let id, _): done(AdminPage(status: 200, text: "process \(id) serves; this one stays until its clients have left\n"))
                case .failed(let reason): done(AdminPage(status: 409, text: "\(reason); this process goes on\n"))
                }
            }
        case "/log_level":
            let name = parameters["level"] ?? ""
            let isKnown = control.configuration.setLogLevel(name)
            let text = isKnown ? "\(name), until the configuration is read again\n" : "level= must be trace, debug, info, notice, warning or error\n"
            done(AdminPage(status: isKnown ? 200 : 400, text: text))
        case "/faults":
            let state = parameters["state"]
            guard state == "on" || state == "off" else { return done(AdminPage(status: 400, text: "state= must be on or off\n")) }
            control.injectFaults(state == "on") { pools, answer in
                guard !pools.isEmpty else { return done(AdminPage(status: 404, text: "no service has faults\n")) }
                done(AdminPage(answer, success: "\(state ?? ""), until the configuration changes: \(pools.joined(separator: ", "))"))
            }
        case "/reload":
            control.reloads.demand { outcome in
                let lines = outcome.problems.isEmpty ? ["reloaded"] : outcome.problems
                done(AdminPage(status: outcome.problems.isEmpty ? 200 : 409, text: lines.joined(separator: "\n") + "\n"))
            }
        case "/failover": failOver(poolName, isForced: parameters["force"] == "true", done)
        case "/pause": pause(poolName, done)
        case "/resume": resume(poolName, done)
        case "/allow_restore": allowRestore(poolName, state: parameters["state"] ?? "on", done)
        default:
            let commands = "/failover /pause /resume /reload /drain /upgrade /log_level /faults /allow_restore"
            done(AdminPage(status: 404, text: "no such command; there are \(commands)\n"))
        }
    }

    /// Returns the pool `name`, or the only one with servers.
    private func pool(named name: String?) -> WatchedPool? {
        let candidates = control.pools.current.filter { name == nil ? $0.settings.routes.isEmpty : $0.name == name }
        return candidates.count == 1 ? candidates.first : nil
    }

    private func allowRestore(_ name: String?, state: String, _ done: @escaping (AdminPage) -> Void) {
        guard state == "on" || state == "off" else { return done(AdminPage(status: 400, text: "state= must be on or off\n")) }
        guard let pool = pool(named: name) else { return done(noSuchPool(name == nil ? "no master is named" : "no such master")) }
        guard pool.settings.source == .sentinels || pool.finder?.cluster != nil else {
            let cause = "only a pool with sentinels or a cluster has its master replaced, so only such a pool needs this"
            return done(AdminPage(conflict: "\(pool.name): \(cause)"))
        }
        let isAllowed = state == "on"
        let success =
            isAllowed
            ? "for an hour, every instance serves a master that comes back with older data; `mastergate allow-restore --revoke` ends that"
            : "a master that comes back with older data can be replaced again"
        control.pools.allowRestore(isAllowed, of: pool) { problems in
            let cure = isAllowed ? ["in its place, set `failover.empty_master: serve` at every instance"] : []
            guard problems.isEmpty else { return done(AdminPage(conflict: "\(pool.name): " + (problems + cure).joined(separator: "; "))) }
            pool.context.log.notice("\(success)", metadata: ["master": "\(pool.name)"])
            done(AdminPage(status: 200, text: "\(pool.name): \(success)\n"))
        }
    }

    private func failOver(_ name: String?, isForced: Bool, _ done: @escaping (AdminPage) -> Void) {
        guard let pool = pool(named: name) else { return done(noSuchPool(name == nil ? "no master is named" : "no such master")) }
        control.planFailover(pool, isForced: isForced) { outcome in
            switch outcome {
            case .switched(let old, let new, let milliseconds):
                done(AdminPage(status: 200, text: "\(pool.name): \(old.endpoint) -> \(new.endpoint) in \(milliseconds) ms\n"))
            case .failed(let reason): done(AdminPage(status: 409, text: "\(pool.name): \(reason)\n"))
            }
        }
    }

    private func pause(_ name: String?, _ done: @escaping (AdminPage) -> Void) {
        guard name == nil || control.pools.current.contains(where: { $0.name == name }) else { return done(noSuchPool("no such master")) }
        let subject = name ?? control.masterNames
        // A pause that cannot hold for all clients holds for none.
        control.former.give(.check) { [control] check in
            if let problem = check.problem ?? control.tenure.obstacle { return done(AdminPage(conflict: problem)) }
            control.pauseAllProcesses(name) { answer in
                let rest = answer.inFlight == 0 ? "nothing is in flight" : "still in flight: \(answer.inFlight)"
                done(AdminPage(answer, success: "\(subject): paused; \(rest)"))
            }
        }
    }

    private func resume(_ name: String?, _ done: @escaping (AdminPage) -> Void) {
        // A reload may have removed the pool since it was paused.
        let isKnown = name == nil || control.pools.all.contains { $0.name == name && $0.cluster == nil }
        guard isKnown else { return done(noSuchPool("no such master")) }
        let subject = name ?? control.masterNames
        control.resume(name) { done(AdminPage($0, success: "\(subject): resumed")) }
    }
}

struct AdminPage {
    var status: Int
    var contentType = "text/plain; charset=utf-8"
    var text: String
    /// The Content-Security-Policy of a page for browsers.
    var policy: String?
}

extension AdminPage {
    fileprivate init(conflict: String) { self.init(status: 409, text: conflict + "\n") }

    /// The response to a command that this process has carried out, and has passed on to the former ones.
    fileprivate init(_ answer: ProcessOrder.Answer, success: String) {
        if let problem = answer.problem {
            self.init(conflict: "not done for all clients: \(problem)")
        } else {
            self.init(status: 200, text: success + "\n")
        }
    }
}
