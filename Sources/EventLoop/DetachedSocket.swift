import Bytes
import Glibc

/// An open connection that belongs to no loop, with the output that it has not sent yet. It is closed unless a loop takes it.
public final class DetachedSocket {
    private var fd: Int32
    private var tls: TLSConnection?
    private let statedPeer: SocketAddress?
    private var output = ByteBuffer()

    init(_ fd: Int32, _ tls: TLSConnection?, statedPeer: SocketAddress?, taking output: inout ByteBuffer) {
        (self.fd, self.tls, self.statedPeer) = (fd, tls, statedPeer)
        swap(&self.output, &output)
    }

    deinit { if fd >= 0 { close(fd) } }

    /// Returns a socket that continues the connection on `loop`. Call it once.
    public func socket(on loop: EventLoop, delegate: any StreamSocketDelegate) -> StreamSocket {
        let socket = StreamSocket(loop, accepted: fd, delegate: delegate)
        fd = -1
        (socket.tls, socket.statedPeer) = (tls.take(), statedPeer.map(StatedPeer.init))
        if !output.isEmpty {
            socket.send(taking: &output)
            socket.reportWhenSent()
        }
        return socket
    }
}
