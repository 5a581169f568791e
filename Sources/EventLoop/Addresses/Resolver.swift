import Bytes
import CLibevent
import Glibc

/// Resolves names with `getaddrinfo`, each on its own thread because the call may block for any length of time.
///
/// `/etc/hosts`, search domains and Kubernetes' `ndots` therefore work as in every other program.
public enum Resolver {
    public static let loopbackV4 = IPAddress("127.0.0.1")

    /// Resolves all addresses of `endpoint`, in the resolver's order. `done` is called on another thread; or at once if the host
    /// is numeric or the endpoint is a Unix socket.
    public static func resolve(_ endpoint: Endpoint, _ done: @escaping @Sendable (Result<[SocketAddress], IOError>) -> Void) {
        if let path = endpoint.unixPath {
            let address = SocketAddress(unixPath: path).map { [$0] }
            return done(address.map(Result.success) ?? .failure(IOError("connect to \(endpoint)", ENAMETOOLONG)))
        }
        if let ip = IPAddress(endpoint.host) { return done(.success([SocketAddress(ip, port: endpoint.port)])) }
        if let simulator = Simulation.current { return simulator.resolve(host: endpoint.host, port: endpoint.port, done) }
        do {
            pthread_detach(
                try SystemThread.start { done(Resolver.addresses(of: endpoint.host, port: endpoint.port)) })
        } catch {
            done(.failure(error))
        }
    }

    /// Returns all addresses of `host`. Blocks as long as the resolver does.
    public static func addresses(of host: String, port: UInt16) -> Result<[SocketAddress], IOError> {
        if let ip = IPAddress(host) { return .success([SocketAddress(ip, port: port)]) }
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        hints.ai_flags = AI_ADDRCONFIG
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(host, nil, &hints, &list)
        guard code == 0, let list else {
            return .failure(IOError("resolve \(host)", detail: String(cString: gai_strerror(code))))
        }
        defer { freeaddrinfo(list) }
        var found: [SocketAddress] = []
        for entry in sequence(first: list, next: { $0.pointee.ai_next }) {
            var storage = sockaddr_storage()
            let length = min(Int(entry.pointee.ai_addrlen), MemoryLayout<sockaddr_storage>.size)
            if let address = entry.pointee.ai_addr { memcpy(&storage, address, length) }
            if let ip = SocketAddress(storage)?.ip { found.append(SocketAddress(ip, port: port)) }
        }
        return found.isEmpty ? .failure(IOError("resolve \(host)", detail: "no address")) : .success(found.distinct)
    }
}
