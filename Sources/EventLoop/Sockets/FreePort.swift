import CLibevent
import Glibc
import Synchronization

/// Free ports of 127.0.0.1 for servers about to be started.
///
/// A port is free from the moment it is handed out until its server binds it, and again while that server is down. So that no other
/// process takes it then, each process has a block of its own.
public enum FreePort {
    /// Below the range for outgoing connections (from 32768 on): one of those could take the port before its server does.
    private static let range = 15_000..<32_000
    private static let blockSize = 340
    /// The first port of this process's block; nil if other processes have all blocks.
    private static let blockStart: Int? = claimBlock()
    /// Position of the search; it only advances, so the process does not hand out a port twice until the block wraps around.
    private static let handedOut = Atomic<Int>(0)

    /// Returns a port that nobody is listening on.
    ///
    /// - Throws: ``IOError`` if there is none.
    public static func next() throws(IOError) -> UInt16 {
        guard let loopback = Resolver.loopbackV4 else { throw IOError("free port", EINVAL) }
        guard let blockStart else { throw IOError("free port", EADDRINUSE) }
        for _ in 1..<blockSize {
            let count = handedOut.wrappingAdd(1, ordering: .relaxed).oldValue
            let port = UInt16(blockStart + 1 + count % (blockSize - 1))
            // It does not listen: a child being spawned by another thread holds a copy of the socket until it execs, and a listening
            // copy would keep the port in use.
            guard let fd = bound(to: SocketAddress(loopback, port: port), isExclusive: false) else { continue }
            close(fd)
            return port
        }
        throw IOError("free port", EADDRINUSE)
    }

    /// Claims a block by binding its first port until the process ends.
    private static func claimBlock() -> Int? {
        guard let loopback = Resolver.loopbackV4 else { return nil }
        let blockCount = range.count / blockSize
        // Not always from the first one on: the servers of its last owner may not have ended yet.
        return (0..<blockCount).lazy.map { range.lowerBound + ($0 + Int(getpid())) % blockCount * blockSize }.first {
            bound(to: SocketAddress(loopback, port: UInt16($0)), isExclusive: true) != nil
        }
    }

    /// Returns a socket that is bound to `address`; nil if that is in use.
    private static func bound(to address: SocketAddress, isExclusive: Bool) -> Int32? {
        let fd = mg_socket(address.family)
        guard fd >= 0 else { return nil }
        if !isExclusive { _ = mg_set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1) }
        if address.withPointer({ mg_bind(fd, $0, $1) }) == 0 { return fd }
        close(fd)
        return nil
    }
}
