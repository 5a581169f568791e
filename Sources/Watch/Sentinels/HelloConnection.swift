import Access
import Bytes
import EventLoop
import Sentinel
import Servers

/// A connection that listens for sentinels' hellos on one Redis server. It is re-established for ever, because the server cuts it
/// whenever its role changes.
final class HelloConnection: ReconnectingStreamDelegate {
    private let context: WatchContext
    private let helloReceived: (SentinelHello) -> Void
    private var session = HelloSession()
    private var login = ChangingLogin.Login(nil)
    private var stream: ReconnectingStream?
    private var pingTimer: LoopTimer?
    /// A server that refuses gets no PING, so the next attempt follows when the connection has been silent for too long.
    private var isRefused = false

    /// - Parameter helloReceived: called for every hello, on the control loop.
    init(_ context: WatchContext, _ server: Endpoint, helloReceived: @escaping (SentinelHello) -> Void) {
        self.context = context
        self.helloReceived = helloReceived
        stream = ReconnectingStream(
            context, to: .name(server, isUrgent: false), peer: "server",
            backoff: ReconnectBackoff(minMilliseconds: 50, maxMilliseconds: 1000), silenceLimitMilliseconds: context.patienceMilliseconds,
            options: { context.redisConnectOptions(serverName: server.host) }, delegate: self)
        stream?.connect()
    }

    func close() {
        pingTimer = nil
        stream.take()?.close()
    }

    func streamOpened(_ stream: ReconnectingStream) {
        session = HelloSession()
        isRefused = false
        login = context.redisLogin.shown
        stream.send(session.opened(user: login.user, password: login.password))
        // By the PING, the kernel notices a dead machine.
        pingTimer = LoopTimer(context.loop, milliseconds: Pace.jittered(Pace.slow, by: context.random()), repeating: true) { [unowned self] in
            stream.checkSilence()
            // A subscriber cannot send AUTH, and sentinels repeat the hellos that it misses.
            let isOutdated = isRefused || context.redisLogin.configured.renews(login)
            if isOutdated, stream.isOpen, login != context.redisLogin.shown { return stream.reconnect() }
            if !isRefused { stream.send(session.ping()) }
        }
    }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        do {
            let (hellos, refusal) = try session.received(bytes)
            if let refusal, context.redisRefused(login, refusal) { return stream.reconnect() }
            isRefused = refusal != nil
            if refusal == nil { stream.succeeded() }
            for hello in hellos where self.stream != nil { helloReceived(hello) }
        } catch {
            stream.fail(ServerFailure(.unreadable, "unreadable reply"))
        }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) { pingTimer = nil }
}
