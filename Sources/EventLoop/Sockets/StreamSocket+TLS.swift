extension StreamSocket {
    /// Creates an accepted connection that begins with the client's TLS handshake. `streamOpened` reports success; `streamClosed`
    /// with ``StreamCloseReason/connectFailed(_:)`` reports a failure or timeout.
    public convenience init(
        _ loop: EventLoop, accepted fd: Int32, from peer: SocketAddress, tls context: TLSServerContext,
        delegate: any StreamSocketDelegate
    ) {
        self.init(loop, accepted: fd, delegate: delegate)
        phase = .handshaking
        do { tls = try context.connection(fd: fd, client: peer) } catch {
            failLater(.connectFailed(error))
            return
        }
        deadline = LoopTimer(loop, milliseconds: context.handshakeTimeoutMilliseconds) { [unowned self] in
            handshakeFailed(IOError("TLS handshake", detail: "not done in time"))
        }
    }

    /// When the peer's certificate begins and ends, in seconds since 1970; nil without TLS.
    public var peerCertificateTerm: (start: Int, end: Int)? { tls?.peerCertificateTerm }

    /// Continues the handshake as far as possible.
    func handshake() {
        guard let tls else { return }
        switch tls.handshake() {
        case .done:
            opened()
            // The first request may have arrived with the end of the handshake.
            if tls.hasPending, isReadingWanted { becameReadable() }
        case .wantsRead:
            unwatchWritable()
            watchReadable()
        case .wantsWrite:
            readEvent?.remove()
            watchWritable()
        case .ended: handshakeFailed(IOError("TLS handshake", detail: "closed by the peer", tlsFault: .ended))
        case .failed(let error): handshakeFailed(error)
        }
    }

    /// Closes the socket. On the server side, the reason names the client.
    private func handshakeFailed(_ error: IOError) {
        let client = tls?.client.map { IOError("\(error.operation) with \($0)", detail: error.detail) }
        fail(.connectFailed(client ?? error))
    }
}
