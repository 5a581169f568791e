import Access
import EventLoop
import RESP
import Sentinel
import Servers

/// A subscribed connection to a master that sends nothing more. With nothing unread, a process that ends closes it by FIN.
final class SilentWitness: ReconnectingStreamDelegate {
    private let context: WatchContext
    private let closed: () -> Void
    private var stream: ReconnectingStream?
    private var replies = ReplyStream(bytesMax: 1 << 20)
    private var login = ChangingLogin.Login(nil)
    /// A server closes other connections too: one that it has no room for, and one that is idle.
    private var isSubscribed = false

    init(_ context: WatchContext, at address: SocketAddress, serverName: String, closed: @escaping () -> Void) {
        self.context = context
        self.closed = closed
        stream = ReconnectingStream(
            context, to: .address(address), peer: "server", backoff: ReconnectBackoff(minMilliseconds: 50, maxMilliseconds: 5000),
            options: { context.redisConnectOptions(serverName: serverName) }, delegate: self)
        stream?.connect()
    }

    func close() { stream.take()?.close() }

    func streamOpened(_ stream: ReconnectingStream) {
        replies = ReplyStream(bytesMax: 1 << 20)
        login = context.redisLogin.shown
        stream.send(HelloSession().opened(user: login.user, password: login.password))
    }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        guard !isSubscribed else { return }
        replies.append(bytes)
        do {
            while !isSubscribed, let reply = try replies.next() {
                if let text = reply.errorText, context.redisRefused(login, text) { return stream.reconnect() }
                if let failure = reply.failure, failure.kind != .needlessPassword { return stream.fail(failure) }
                isSubscribed = reply.elements?.first?.text == "subscribe"
            }
        } catch {
            return stream.fail(ServerFailure(.unreadable, "unreadable reply"))
        }
        if isSubscribed { stream.succeeded() }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) {
        if exchange(&isSubscribed, with: false), failure.isOrderly { closed() }
    }
}
