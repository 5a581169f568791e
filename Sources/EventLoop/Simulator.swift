/// Stands in for the clock, the network, the resolver and chance, so that tests run the real code in virtual time.
///
/// A simulator belongs to one thread, and runs the turns of all loops that are created there; see ``Simulation``.
protocol Simulator: AnyObject {
    var nowMicroseconds: Int { get }
    func random() -> UInt64
    /// Makes `timer` fire after `milliseconds`, unless it is cancelled or released first.
    func start(_ timer: LoopTimer, on loop: EventLoop, milliseconds: Int, repeating: Bool)
    func cancel(_ timer: LoopTimer)
    /// Called when a mailbox has got a message, and had none before.
    func wake(mailbox: ObjectIdentifier)
    /// Resolves a name. `done` is called later.
    func resolve(host: String, port: UInt16, _ done: @escaping @Sendable (Result<[SocketAddress], IOError>) -> Void)
    /// Returns the carrier of a socket that is connecting. The simulator opens the socket or makes it fail, later.
    func connect(_ socket: StreamSocket, to address: SocketAddress, options: ConnectOptions) -> any StreamCarrier
    /// Returns the socket for a connection that the simulator has made up.
    func accept(_ accepted: AcceptedSocket, on loop: EventLoop, delegate: any StreamSocketDelegate) -> StreamSocket
    /// Drops what `socket` has sent and the network has not delivered, as a reset does. The socket closes next.
    func abort(_ socket: StreamSocket)
}
