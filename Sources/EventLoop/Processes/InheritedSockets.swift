import CLibevent
import Glibc

/// Listening sockets passed by the process that started this one: descriptors from 3 on, as many as `LISTEN_FDS` says.
///
/// systemd passes them to the process named by `LISTEN_PID` (sd_listen_fds(3)). They stay bound during a restart, so new
/// connections wait for the new process. A Mastergate passes them to its successor as well (``SuccessorProcess``).
public struct InheritedSockets {
    private static let firstDescriptor: Int32 = 3
    private static let countMax = 1024
    static let predecessorVariable = "MASTERGATE_PREDECESSOR"
    /// Without the prefix of the settings, because it is none.
    static let noteVariable = "PREDECESSOR_NOTE"

    private var sockets: [(descriptor: Int32, address: SocketAddress)] = []
    /// The process that this one replaces; nil if there is none.
    public let predecessor: Predecessor?

    /// Whether this process was started to replace another.
    public static var haveBeenLeftByPredecessor: Bool { variable(predecessorVariable) == getppid() }

    /// Takes over the sockets passed to this process, if any. Its own child processes don't inherit them.
    public init() {
        defer { for name in ["LISTEN_FDS", "LISTEN_PID", "LISTEN_FDNAMES", Self.predecessorVariable, Self.noteVariable] { unsetenv(name) } }
        let isSuccession = Self.haveBeenLeftByPredecessor
        guard isSuccession || Self.variable("LISTEN_PID") == getpid(), let count = Self.variable("LISTEN_FDS"), count >= 0, count <= Self.countMax
        else {
            predecessor = nil
            return
        }
        let note = getenv(Self.noteVariable).map { String(cString: $0) } ?? ""
        predecessor = isSuccession ? Predecessor(processID: getppid(), descriptor: Self.firstDescriptor + count, note: note) : nil
        for descriptor in Self.firstDescriptor..<(Self.firstDescriptor + count) {
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
            _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)
            var storage = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            guard mg_getsockname(descriptor, &storage, &length) == 0, let address = Self.unixAddress(&storage) ?? SocketAddress(storage) else {
                continue
            }
            sockets.append((descriptor, address))
        }
    }

    private static func variable(_ name: String) -> Int32? { getenv(name).flatMap { Int32(String(cString: $0)) } }

    private static func unixAddress(_ storage: inout sockaddr_storage) -> SocketAddress? {
        guard Int32(storage.ss_family) == AF_UNIX else { return nil }
        let path = withUnsafeBytes(of: &storage) { bytes in
            String(decoding: bytes.dropFirst(MemoryLayout<sa_family_t>.size).prefix { $0 != 0 }, as: UTF8.self)
        }
        return SocketAddress(unixPath: path)
    }

    /// Removes and returns the sockets that listen at `address`. If it means all interfaces, these include the predecessor's sockets at single
    /// addresses of the same port.
    mutating func take(_ address: SocketAddress) -> [(descriptor: Int32, address: SocketAddress)] {
        let isForAll = predecessor != nil && address.ip?.isUnspecified == true
        func fits(_ other: SocketAddress) -> Bool {
            other == address || (isForAll && other.family == address.family && other.port == address.port)
        }
        defer { sockets.removeAll { fits($0.address) } }
        return sockets.filter { fits($0.address) }
    }

    /// Allows this process to bind `address` although the predecessor still listens at another address of the same port. Returns whether that
    /// is so.
    ///
    /// The kernel allows it only if both sockets were made by the same user.
    func sharePort(of address: SocketAddress) -> Bool {
        guard predecessor != nil, address.ip != nil, !sockets.contains(where: { $0.address == address }) else { return false }
        let others = sockets.filter { $0.address.port == address.port }
        for other in others { _ = mg_set_option(other.descriptor, SOL_SOCKET, SO_REUSEPORT, 1) }
        return !others.isEmpty
    }

    /// Closes the sockets that were not taken, and returns their addresses. The process that passed them may still listen on them.
    public mutating func closeOthers() -> [SocketAddress] {
        defer { sockets = [] }
        return sockets.map {
            close($0.descriptor)
            return $0.address
        }
    }
}
