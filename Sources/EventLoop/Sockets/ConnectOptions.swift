import CLibevent
import Glibc

/// How an outgoing connection is made, and how soon a dead peer is noticed.
public struct ConnectOptions {
    /// Timeout for the connect and the TLS handshake together.
    public var timeoutMilliseconds: Int
    /// Whether the timeout ends with the connect. The kernel accepts a connection, but only the server itself can shake hands.
    public var waitsForSlowHandshake = false
    /// How long sent bytes may stay unacknowledged before the kernel drops the connection (`TCP_USER_TIMEOUT`).
    public var userTimeoutMilliseconds: Int
    /// How long the peer may be silent before the kernel sends keepalive probes; 0 leaves it to the system.
    public var keepAliveMilliseconds: Int
    /// Context for TLS; nil for a plain connection.
    public var tls: TLSClientContext?
    /// Name that the peer's certificate must carry; also sent as SNI.
    public var serverName: String

    public init(
        timeoutMilliseconds: Int, userTimeoutMilliseconds: Int, keepAliveMilliseconds: Int = KeepAlive.standardMilliseconds,
        tls: TLSClientContext? = nil, serverName: String = ""
    ) {
        self.timeoutMilliseconds = timeoutMilliseconds
        self.userTimeoutMilliseconds = userTimeoutMilliseconds
        self.keepAliveMilliseconds = keepAliveMilliseconds
        self.tls = tls
        self.serverName = serverName
    }

    func apply(to fd: Int32) {
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
        KeepAlive.enable(on: fd, afterMilliseconds: keepAliveMilliseconds)
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_USER_TIMEOUT, Int32(clamping: userTimeoutMilliseconds))
        // After a gap in the network, all clients of a shared link wait for its next retransmission. Without a user timeout, quicker ones would
        // make the kernel give up sooner.
        if userTimeoutMilliseconds > 0 { _ = mg_set_option(fd, Int32(IPPROTO_TCP), Self.retransmissionIntervalMaxOption, 1000) }
    }

    /// TCP_RTO_MAX_MS. Kernels that do not know it refuse it, which does no harm.
    private static let retransmissionIntervalMaxOption: Int32 = 44
}

/// TCP keepalive. It notices a silently dead server within half a minute.
public enum KeepAlive {
    public static let standardMilliseconds = 15_000
    private static let intervalSeconds: Int32 = 5
    /// As long as Redis waits. A client that is given up during a gap in the network misses the reset, and would listen for ever.
    private static let clientPatienceSeconds: Int32 = 600

    /// Connections that the listening socket `fd` accepts inherit the options (tcp(7)).
    static func enable(forClientsOf fd: Int32) {
        let probeCount = (clientPatienceSeconds - Int32(standardMilliseconds / 1000)) / intervalSeconds
        enable(on: fd, afterMilliseconds: standardMilliseconds, probeCount: probeCount)
    }

    static func enable(on fd: Int32, afterMilliseconds milliseconds: Int, probeCount: Int32 = 3) {
        _ = mg_set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1)
        guard milliseconds > 0 else { return }
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_KEEPIDLE, Int32(clamping: max(1, milliseconds / 1000)))
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_KEEPINTVL, intervalSeconds)
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_KEEPCNT, probeCount)
    }
}
