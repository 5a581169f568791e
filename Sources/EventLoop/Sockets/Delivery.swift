import CLibevent
import Glibc

/// What has become of a socket's output since ``StreamSocket/watchDelivery()``.
public enum Delivery: Sendable {
    case nothingSent
    /// A successful write proves nothing: a reset takes a round trip.
    case pending
    /// The peer's kernel has taken all of it, so the peer still reads.
    case acknowledged
    /// The peer has closed the connection.
    case refused
}

extension StreamSocket {
    /// Lets the next output show whether a peer that has closed its sending side still reads.
    public func watchDelivery() { madeExtras.awaitsOutput = true }

    public var delivery: Delivery {
        guard phase == .open else { return .refused }
        // A Unix socket shows at once whether its peer has closed both sides.
        if fd >= 0, tcpInformation == nil { return mg_is_broken(fd) == 0 ? .acknowledged : .refused }
        guard unsentBytes == 0 else { return .pending }
        if extras?.awaitsOutput ?? false { return .nothingSent }
        if let carrier { return carrier.delivery }
        var unacknowledgedBytes: Int32 = 0
        guard ioctl(fd, UInt(TIOCOUTQ), &unacknowledgedBytes) == 0, mg_is_broken(fd) == 0 else { return .refused }
        return unacknowledgedBytes == 0 ? .acknowledged : .pending
    }
}
