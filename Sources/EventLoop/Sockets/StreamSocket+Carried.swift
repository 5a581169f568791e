/// A substitute for the descriptor of a ``StreamSocket``: one stream of a connection that carries many. It is called on the
/// socket's loop only.
public protocol StreamCarrier: AnyObject {
    /// Takes bytes to send to the peer, as many as there is room for.
    ///
    /// - Returns: the number of bytes taken. The rest is offered again after ``StreamSocket/carrierHasRoom()``.
    func carry(_ bytes: UnsafeRawBufferPointer) -> Int
    /// Called when the socket's owner resumes reading. Input must be delivered later, not within this call.
    func wantsInput()
    /// Called when the socket is closed; it neither offers nor accepts anything more.
    func carriedClosed()
    /// What has become of the bytes that it has taken.
    var delivery: Delivery { get }
    /// Whether the peer is known to have left, although input that the socket has not read comes first.
    var hasPeerLeft: Bool { get }
}

extension StreamCarrier {
    /// A peer that ends a stream of its connection wants nothing more of that stream.
    public var delivery: Delivery { .refused }
    /// The reset of a stream closes its socket at once.
    public var hasPeerLeft: Bool { false }
}

extension StreamSocket {
    /// Creates a connection on a carrier instead of a descriptor. It is open from the start.
    ///
    /// - Parameter peer: the peer's address, if it has one.
    public convenience init(_ loop: EventLoop, carrier: any StreamCarrier, peer: SocketAddress?, delegate: any StreamSocketDelegate) {
        self.init(loop, carriedFor: delegate)
        let extras = madeExtras
        extras.carrier = carrier
        extras.statedPeer = peer.map { StatedPeer($0) }
    }

    /// Whether ``receive(carried:)`` would deliver anything.
    public var takesInput: Bool { phase == .open && isReadingWanted }

    /// Delivers bytes sent by the peer. Returns false if reading is paused or the socket is not open.
    public func receive(carried bytes: UnsafeRawBufferPointer) -> Bool {
        guard takesInput else { return false }
        delegate?.stream(self, received: bytes)
        return true
    }

    /// Reports that the peer will send no more on this stream.
    public func carrierReachedEnd() { if phase == .open || phase == .finishing { reachedEnd() } }

    /// The carrier; nil if the socket has a descriptor.
    public var carrier: (any StreamCarrier)? { extras?.carrier }

    /// Offers the unsent bytes to the carrier again.
    public func carrierHasRoom() {
        guard extras?.isCarrierFull == true else { return }
        extras?.isCarrierFull = false
        if phase == .open || phase == .finishing { writeOutput(on: loop) }
    }

    /// Closes the socket because the carrier has finished with the stream.
    public func closeCarried() {
        extras?.carrier = nil
        close()
    }

    /// Tells the carrier, if there is one, that the socket is closed.
    func leaveCarrier() {
        guard let carrier = extras?.carrier else { return }
        extras?.carrier = nil
        carrier.carriedClosed()
    }

    /// Whether the TLS handshake selected HTTP/2 (RFC 7301; RFC 9113, section 3.2).
    public var hasAgreedOnHTTP2: Bool { tls?.hasAgreedOnHTTP2 == true }

    /// The server's name as the client gave it in the TLS handshake; nil if it gave none.
    public var serverName: String? { tls?.serverName }
}
