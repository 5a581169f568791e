import CLibevent
import Glibc

/// What the kernel knows of the peer before anything is read.
extension StreamSocket {
    /// Whether the peer has left, even if that has not been read yet.
    public var hasPeerLeft: Bool { phase == .open && (carrier?.hasPeerLeft ?? (mg_peer_has_left(fd) != 0)) }
    /// Whether bytes, or their end, wait in the kernel.
    public var hasUnreadInput: Bool { phase == .open && mg_is_readable(fd) != 0 }
    /// Whether the peer has left unnoticed while reading is paused.
    public var hasPeerLeftUnread: Bool { !isReadingWanted && hasPeerLeft }

    /// How long ago the kernel has got the peer's last packet; nil if that is unknown.
    public var millisecondsSinceLastPacket: Int? { tcpInformation.map { Int($0.tcpi_last_ack_recv) } }

    /// How long after the peer's last bytes its last packet has come, such as the end of its input; 0 if that is unknown.
    public var millisecondsFromInputToLastPacket: Int { tcpInformation.map { Int($0.tcpi_last_data_recv) - Int($0.tcpi_last_ack_recv) } ?? 0 }

    public var isPlainTCP: Bool { extras?.tls == nil && tcpInformation != nil }

    /// Nil for a Unix socket, and for a carrier.
    var tcpInformation: tcp_info? {
        var information = tcp_info()
        var size = socklen_t(MemoryLayout<tcp_info>.size)
        return fd >= 0 && getsockopt(fd, Int32(IPPROTO_TCP), TCP_INFO, &information, &size) == 0 ? information : nil
    }

    /// Returns whether the peer has taken bytes since the last call. The kernel holds megabytes, so on a slow line the output buffer alone
    /// can stay as it is for minutes.
    public func takeProgress() -> Bool {
        // Output that only awaits the end of this turn must not give the socket extras, which make each write costlier.
        guard extras != nil else { return false }
        var queued: Int32 = 0
        if fd >= 0 {
            _ = ioctl(fd, UInt(TIOCOUTQ), &queued)
        }
        let former = exchange(&madeExtras.undelivered, with: (Int32(clamping: unsentBytes), queued))
        return unsentBytes < former.buffered || queued != former.queued
    }

    /// Keeps the peer's address for the log. After a reset, the kernel tells it only by SO_PEERNAME, and only for its exact length.
    func rememberPeer() {
        for size in [MemoryLayout<sockaddr_in6>.size, MemoryLayout<sockaddr_in>.size] where fd >= 0 && statedPeer == nil {
            var storage = sockaddr_storage()
            var length = socklen_t(size)
            guard getsockopt(fd, SOL_SOCKET, SO_PEERNAME, &storage, &length) == 0, let address = SocketAddress(storage) else { continue }
            statedPeer = StatedPeer(address)
        }
    }
}
