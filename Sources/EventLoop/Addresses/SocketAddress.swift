import Bytes
import CLibevent
import Glibc

/// An address to bind or connect to: an IP address and port, or the path of a Unix socket.
public struct SocketAddress: Sendable, Hashable, CustomStringConvertible {
    private enum Place: Sendable, Hashable {
        case internet(IPAddress, port: UInt16)
        /// The path is empty for an unnamed peer.
        case unix(path: String)
    }

    private let place: Place

    public init(_ ip: IPAddress, port: UInt16) { place = .internet(ip, port: port) }

    /// Nil if `path` is not valid for a Unix socket; see ``Endpoint/init(unixPath:)``.
    public init?(unixPath path: String) {
        guard Endpoint(unixPath: path) != nil else { return nil }
        place = .unix(path: path)
    }

    /// Reads an address filled in by the kernel or the resolver; nil unless it is IPv4, IPv6 or Unix. A peer over a Unix socket
    /// stays unnamed, whatever path it is bound to.
    init?(_ storage: sockaddr_storage) {
        switch Int32(storage.ss_family) {
        case AF_INET:
            let address = withUnsafeBytes(of: storage) { $0.loadUnaligned(as: sockaddr_in.self) }
            guard let ip = withUnsafeBytes(of: address.sin_addr, { IPAddress(bytes: Array($0).span) }) else { return nil }
            place = .internet(ip, port: UInt16(bigEndian: address.sin_port))
        case AF_INET6:
            let address = withUnsafeBytes(of: storage) { $0.loadUnaligned(as: sockaddr_in6.self) }
            guard let ip = withUnsafeBytes(of: address.sin6_addr, { IPAddress(bytes: Array($0).span) }) else { return nil }
            place = .internet(ip, port: UInt16(bigEndian: address.sin6_port))
        case AF_UNIX: place = .unix(path: "")
        default: return nil
        }
    }

    init?(boundTo fd: Int32) {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        guard mg_getsockname(fd, &storage, &length) == 0 else { return nil }
        self.init(storage)
    }

    /// Nil for a Unix socket.
    public var ip: IPAddress? { if case .internet(let ip, _) = place { ip } else { nil } }

    /// 0 for a Unix socket.
    public var port: UInt16 { if case .internet(_, let port) = place { port } else { 0 } }

    /// Nil for an IP address.
    public var unixPath: String? { if case .unix(let path) = place { path } else { nil } }

    /// The address as an endpoint with a numeric host.
    public var endpoint: Endpoint {
        switch place {
        case .internet(let ip, let port): Endpoint(host: "\(ip)", port: port)
        case .unix(let path): Endpoint(unixPath: path) ?? Endpoint(host: "", port: 0)
        }
    }

    var family: Int32 {
        switch place {
        case .internet(let ip, _): ip.family == .v4 ? AF_INET : AF_INET6
        case .unix: AF_UNIX
        }
    }

    func withPointer<R>(_ body: (UnsafePointer<sockaddr_storage>, socklen_t) -> R) -> R {
        var storage = sockaddr_storage()
        let length = withUnsafeMutableBytes(of: &storage) { write(to: $0) }
        return withUnsafePointer(to: storage) { body($0, socklen_t(length)) }
    }

    /// Writes the system's representation and returns its length.
    private func write(to raw: UnsafeMutableRawBufferPointer) -> Int {
        switch place {
        case .internet(let ip, let port) where ip.family == .v4:
            var address = sockaddr_in()
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = port.bigEndian
            withUnsafeMutableBytes(of: &address.sin_addr) { $0.copyBytes(from: ip.bytes) }
            raw.storeBytes(of: address, as: sockaddr_in.self)
            return MemoryLayout<sockaddr_in>.size
        case .internet(let ip, let port):
            var address = sockaddr_in6()
            address.sin6_family = sa_family_t(AF_INET6)
            address.sin6_port = port.bigEndian
            withUnsafeMutableBytes(of: &address.sin6_addr) { $0.copyBytes(from: ip.bytes) }
            raw.storeBytes(of: address, as: sockaddr_in6.self)
            return MemoryLayout<sockaddr_in6>.size
        case .unix(let path):
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            // The limit on the path's length leaves room for the final NUL.
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
            raw.storeBytes(of: address, as: sockaddr_un.self)
            return MemoryLayout<sockaddr_un>.size
        }
    }

    public var description: String {
        switch place {
        case .internet(let ip, let port): ip.family == .v4 ? "\(ip):\(port)" : "[\(ip)]:\(port)"
        case .unix(let path): path.isEmpty ? "unix" : "unix:\(path)"
        }
    }
}

extension StreamSocket {
    /// The address of this end; nil if there is none, for example after closing.
    public var localAddress: SocketAddress? { SocketAddress(boundTo: fd) }

    /// The peer's address, or that of the client it speaks for; nil if it is no longer connected.
    public var peer: SocketAddress? {
        if let statedPeer { return statedPeer.address }
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        return mg_getpeername(fd, &storage, &length) == 0 ? SocketAddress(storage) : nil
    }
}

/// The address of a client behind a proxy. An object, because few connections have one.
final class StatedPeer {
    let address: SocketAddress

    init(_ address: SocketAddress) { self.address = address }
}
