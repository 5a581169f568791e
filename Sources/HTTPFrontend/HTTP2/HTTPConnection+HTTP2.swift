import EventLoop
import HTTP2
import Observability
import Upstream

/// Detects HTTP/2, by agreement in the TLS handshake or by the first bytes. An ``HTTP2Connection`` then takes over.
extension HTTPConnection {
    /// How a client's requests arrive.
    enum Wire: UInt8 {
        /// On a socket of its own. The HTTP version is not known yet.
        case unknown
        /// On a socket of its own, with HTTP/1.
        case http1
        /// As one stream of an HTTP/2 connection, which is the client then.
        case stream
    }

    var front: Front? { wire == .stream ? nil : .http }

    /// Returns whether `bytes`, the connection's first ones, were handled: as the beginning of HTTP/2, or of what may become it.
    func beginsHTTP2(_ bytes: UnsafeRawBufferPointer, _ socket: StreamSocket) -> Bool {
        guard let unfinished, !unfinished.input.isEmpty else { return beginsHTTP2(bytes, whole: bytes, socket) }
        unfinished.input.append(bytes)
        let whole = [UInt8](unfinished.input.readable)
        guard whole.withUnsafeBytes({ beginsHTTP2(bytes, whole: $0, socket) }) else {
            unfinished.headStartedAt = nil
            pump()
            return true
        }
        return true
    }

    private func beginsHTTP2(_ bytes: UnsafeRawBufferPointer, whole: UnsafeRawBufferPointer, _ socket: StreamSocket) -> Bool {
        switch HTTP2Preface.match(whole) {
        case .other:
            wire = .http1
            return false
        case .partial:
            noteActivity()
            let work = begunWork
            if work.input.isEmpty { work.input.append(bytes) }
            if work.headStartedAt == nil { work.headStartedAt = context.loop.nowMilliseconds }
            return true
        case .whole:
            speakHTTP2(socket)?.stream(socket, received: whole)
            return true
        }
    }

    /// Hands the connection over to an ``HTTP2Connection``. Returns nil if there is no memory for one.
    @discardableResult
    func speakHTTP2(_ socket: StreamSocket) -> HTTP2Connection? {
        wire = .http1
        guard let connection = HTTP2Connection(http, service, socket, owner, isDraining: isDraining) else {
            leave()
            return nil
        }
        socket.handOver(to: connection)
        context.clients.fill(owner, connection)
        self.connection = nil
        hasLeft = true
        // The caller still uses this object.
        context.loop.atTurnEnd { withExtendedLifetime(self) {} }
        return connection
    }
}
