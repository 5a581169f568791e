import Bytes
import CLibevent
import Glibc

extension SocketAddress {
    /// Returns the socket addresses to bind for an endpoint. An empty host means all interfaces, with IPv4 and IPv6.
    package static func bindings(of endpoint: Endpoint) -> [SocketAddress] {
        if let path = endpoint.unixPath { return SocketAddress(unixPath: path).map { [$0] } ?? [] }
        if let ip = endpoint.address { return [SocketAddress(ip, port: endpoint.port)] }
        return ["0.0.0.0", "::"].compactMap { IPAddress($0) }.map { SocketAddress($0, port: endpoint.port) }
    }

    /// Returns whether a connection from this process to this address arrives at a socket that is bound to `listener`.
    public func leads(to listener: SocketAddress) -> Bool {
        guard let ip, let bound = listener.ip else { return self == listener || isSameFile(as: listener) }
        guard port == listener.port, ip.family == bound.family else { return false }
        guard bound.isUnspecified else { return ip == bound || ip.isUnspecified && source?.ip == bound }
        return ip.isLoopback || ip.isUnspecified || source?.ip == ip
    }

    /// Several paths can lead to one Unix socket, as `/var/run` and `/run` do.
    private func isSameFile(as other: SocketAddress) -> Bool {
        var own = stat()
        var others = stat()
        guard let path = unixPath, let otherPath = other.unixPath, stat(path, &own) == 0, stat(otherPath, &others) == 0 else { return false }
        return own.st_dev == others.st_dev && own.st_ino == others.st_ino
    }

    /// The address from which the kernel would send to this one. Connecting a datagram socket sends nothing.
    private var source: SocketAddress? {
        let fd = socket(family, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard fd >= 0 else { return nil }
        defer { close(fd) }
        return withPointer({ mg_connect(fd, $0, $1) }) == 0 ? SocketAddress(boundTo: fd) : nil
    }
}
