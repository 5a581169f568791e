import Access
import Bytes
import EventLoop
import Forwarding
import RESP

/// Tries one login at one server. That takes a connection of its own, because AUTH would change the user of the observer's.
final class LoginTrial: ReconnectingStreamDelegate {
    private static let replyBytesMax = 4096

    private let login: ChangingLogin.Login
    private var stream: ReconnectingStream?
    private var replies = ReplyStream(bytesMax: LoginTrial.replyBytesMax)
    private var deadline: LoopTimer?
    private let answered: (_ isAccepted: Bool) -> Void

    var isOver: Bool { deadline == nil }

    init(_ context: WatchContext, _ server: Endpoint, _ login: ChangingLogin.Login, answered: @escaping (_ isAccepted: Bool) -> Void) {
        self.login = login
        self.answered = answered
        let options = context.redisConnectOptions(serverName: context.observers.serverName(of: server) ?? server.host)
        stream = ReconnectingStream(context, to: .name(server, isUrgent: false), peer: "server", backoff: nil, options: { options }, delegate: self)
        deadline = LoopTimer(context.loop, milliseconds: context.patienceMilliseconds) { [weak self] in self?.close() }
        stream?.connect()
    }

    func close() {
        deadline = nil
        stream?.close()
    }

    func streamOpened(_ stream: ReconnectingStream) { stream.send(OwnCommand.encode("AUTH", [login.user, login.password].compactMap { $0 })) }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            guard let reply = try replies.next() else { return }
            answered(!ErrorText.refusesPassword(reply.errorText ?? ""))
            close()
        } catch {
            close()
        }
    }

    func streamLost(_ stream: ReconnectingStream, _ reason: String) { deadline = nil }
}
