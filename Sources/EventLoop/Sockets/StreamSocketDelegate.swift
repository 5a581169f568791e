/// The owner of a ``StreamSocket``. It is called on the socket's loop only.
public protocol StreamSocketDelegate: AnyObject {
    /// Whether input that came before a reset is still delivered if a write meets that reset first.
    var readsUpToReset: Bool { get }
    /// Called when the connection is established, including any TLS handshake.
    func streamOpened(_ socket: StreamSocket)
    /// Called with received bytes, which are valid only during the call.
    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer)
    /// Returns where the next input may go unread; nil if it must be received. Asked before each read that is not gathered.
    func spliceTarget(of socket: StreamSocket) -> SpliceTarget?
    /// Called when `count` bytes have gone to that target. What it did not take is received as usual.
    func stream(_ socket: StreamSocket, spliced count: Int)
    /// Called when the peer will send no more; it may still read.
    func streamReachedEnd(_ socket: StreamSocket)
    /// Called when all output is sent, after there had been more than the socket's watermark.
    func streamDrained(_ socket: StreamSocket)
    /// Called when the connection is closed. This is the last call.
    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason)
}

extension StreamSocketDelegate {
    public var readsUpToReset: Bool { false }
    public func streamOpened(_ socket: StreamSocket) {}
    public func streamDrained(_ socket: StreamSocket) {}
    public func spliceTarget(of socket: StreamSocket) -> SpliceTarget? { nil }
    public func stream(_ socket: StreamSocket, spliced count: Int) {}
}

/// Why a connection ended.
public enum StreamCloseReason: Error, Sendable, Equatable, CustomStringConvertible {
    /// Closed by this process.
    case local
    /// The connection could not be established.
    case connectFailed(IOError)
    case failed(IOError)

    public var description: String {
        switch self {
        case .local: "closed here"
        case .connectFailed(let error), .failed(let error): error.description
        }
    }
}
