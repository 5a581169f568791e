import CLibevent
import Glibc

/// A connection with plain blocking calls, each with a timeout. For the demo and tests; never use it on a loop's thread.
public final class BlockingStream {
    private let fd: Int32
    private var tls: TLSConnection?

    /// Connects to `address`.
    ///
    /// - Parameters:
    ///   - timeoutMilliseconds: bounds the connect and every later read or write.
    ///   - tls: the context for TLS; nil for a plain connection.
    ///   - serverName: name or address that the peer's certificate must carry.
    /// - Throws: ``IOError``
    public convenience init(
        _ address: SocketAddress, timeoutMilliseconds: Int, tls: TLSClientContext? = nil, serverName: String = ""
    ) throws(IOError) {
        try self.init(anyOf: [address], timeoutMilliseconds: timeoutMilliseconds, tls: tls, serverName: serverName)
    }

    /// Connects to the first of a name's `addresses` that accepts.
    public init(anyOf addresses: [SocketAddress], timeoutMilliseconds: Int, tls: TLSClientContext? = nil, serverName: String = "") throws(IOError) {
        fd = try BlockingDialer.connect(to: addresses, timeoutMilliseconds: timeoutMilliseconds)
        var limit = timeval(tv_sec: timeoutMilliseconds / 1000, tv_usec: timeoutMilliseconds % 1000 * 1000)
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
        guard let tls else { return }
        let connection = try tls.connection(fd: fd, serverName: serverName)
        self.tls = connection
        _ = try count(connection.handshake(), "TLS handshake")
    }

    deinit {
        tls = nil
        Glibc.close(fd)
    }

    /// Returns the number of bytes that a TLS call moved, 0 at the end. On a blocking descriptor, "wants more" means a timeout.
    private func count(_ outcome: TLSConnection.Outcome, _ operation: String) throws(IOError) -> Int {
        switch outcome {
        case .done(let count): return count
        case .ended: return 0
        case .wantsRead, .wantsWrite: throw IOError(operation, ETIMEDOUT)
        case .failed(let error): throw error
        }
    }

    public func write(_ bytes: [UInt8]) throws(IOError) {
        var sent = 0
        while sent < bytes.count {
            let rest = bytes[sent...]
            if let tls {
                let moved = try count(rest.withUnsafeBytes { tls.write($0) }, "TLS write")
                guard moved > 0 else { throw IOError("TLS write", EPIPE) }
                sent += moved
                continue
            }
            let count = rest.withUnsafeBytes { mg_send(fd, $0.baseAddress, $0.count) }
            guard count > 0 else { throw IOError("send", errno) }
            sent += count
        }
    }

    /// Returns the next bytes received, at most `bytesMax`; empty at the end of the stream.
    public func read(bytesMax: Int = 64 << 10) throws(IOError) -> [UInt8] {
        if let tls {
            var bytes = [UInt8](repeating: 0, count: bytesMax)
            let received = try count(bytes.withUnsafeMutableBytes { tls.read(into: $0) }, "TLS read")
            return Array(bytes[..<received])
        }
        var code: Int32 = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: bytesMax) { buffer, count in
            let received = recv(fd, buffer.baseAddress, bytesMax, 0)
            code = received < 0 ? errno : 0
            count = max(0, received)
        }
        if code != 0 { throw IOError("recv", code) }
        return bytes
    }

    /// Returns the indexes of the `streams` that are readable or have ended. Waits for the first one or the timeout.
    public static func readable(_ streams: [BlockingStream], waitMilliseconds: Int) -> [Int] {
        var polls = streams.map { pollfd(fd: $0.fd, events: Int16(POLLIN), revents: 0) }
        guard poll(&polls, nfds_t(polls.count), Int32(clamping: waitMilliseconds)) > 0 else { return [] }
        return polls.indices.filter { polls[$0].revents != 0 }
    }

    /// Tells the peer that nothing more will be sent.
    public func shutdownWriting() {
        if let tls { tls.endWriting() } else { shutdown(fd, Int32(SHUT_WR)) }
    }
}
