import Access
import Bytes
import Certificates
import EventLoop
import Migration
import RESP
import Settings

/// Opens connections with the passwords, TLS files and address map of one pool.
struct PoolConnector {
    private static let sentinelTimeoutMilliseconds = 10_000
    private static let shortTimeoutMilliseconds = 5000

    let pool: Settings.Pool
    let tls: UpstreamTLSContexts
    private var timeoutMilliseconds = 60_000

    init(_ pool: Settings.Pool, _ tls: TLSContexts) {
        self.pool = pool
        self.tls = tls[pool: pool.name]
    }

    /// For servers that may be gone, and are asked for nothing big.
    var impatient: PoolConnector {
        var connector = self
        connector.timeoutMilliseconds = Self.shortTimeoutMilliseconds
        return connector
    }

    func server(_ endpoint: Endpoint, hostname: String? = nil) throws -> ServerLink {
        let title = "\(endpoint) of the pool \(pool.name)"
        let stream = try connect(endpoint, title, tls.redis, hostname ?? endpoint.host, timeoutMilliseconds)
        return try logIn(ServerLink(stream, to: endpoint, title: title), pool.redis.credentials)
    }

    func sentinel(_ endpoint: Endpoint) throws -> ServerLink {
        let title = "the sentinel \(endpoint) of the pool \(pool.name)"
        let stream = try connect(endpoint, title, tls.sentinel, endpoint.host, min(timeoutMilliseconds, Self.sentinelTimeoutMilliseconds))
        return try logIn(ServerLink(stream, to: endpoint, title: title), pool.sentinel.credentials)
    }

    /// Connects to the one of the pool's fixed servers that is the master, or was until it was fenced.
    func fixedMaster() throws -> ServerLink {
        var masters: [ServerLink] = []
        var processes: Set<String> = []
        var problems: [String] = []
        for endpoint in pool.source.servers {
            do {
                let link = try server(endpoint)
                let role = try link.call("ROLE")
                guard role.items.first?.text == "master" || SourceFence.isShown(byRole: role) else { throw Obstacle("\(link.title) is no master") }
                if try processes.insert(link.processID()).inserted { masters.append(link) }
            } catch {
                problems.append("\(error)")
            }
        }
        guard masters.count < 2 else { throw Obstacle("the pool \(pool.name) has several masters; make all but one replicas") }
        guard let master = masters.first else { throw Obstacle(problems.joined(separator: "; ")) }
        return master
    }

    private func connect(_ endpoint: Endpoint, _ title: String, _ tls: TLSClientContext?, _ name: String, _ timeout: Int) throws -> BlockingStream {
        let place = pool.redis.addressMap[endpoint]
        let local = place.unixPath.flatMap { SocketAddress(unixPath: $0) }
        let addresses = try local.map { [$0] } ?? Resolver.addresses(of: place.host, port: place.port).get()
        do {
            return try BlockingStream(anyOf: addresses, timeoutMilliseconds: timeout, tls: tls, serverName: name)
        } catch {
            throw Obstacle("\(title) cannot be reached: \(error)")
        }
    }

    private func logIn(_ link: ServerLink, _ credentials: Credentials?) throws -> ServerLink {
        guard let credentials else { return link }
        link.queue(["AUTH", credentials.user].compactMap { $0.map { Array($0.utf8) } } + [credentials.password.revealedBytes])
        if case .error(let text) = try link.receive(), !NeedlessPassword.isMeant(by: text) {
            throw Obstacle("\(link.title) refuses the configured user or password: \(ErrorText.withoutArguments(text))")
        }
        return link
    }
}
