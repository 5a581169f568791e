import Access
import Bytes
import Diagnosis
import EventLoop
import Forwarding
import RESP
import Servers

/// Tries one login at one server, and then commands as that user.
///
/// That takes a connection of its own, because AUTH would change the user of the observer's.
package final class LoginTrial: ReconnectingStreamDelegate {
    package enum Outcome {
        case refused
        /// With a reply for each command.
        case accepted([ReplyValue])
    }

    private let login: ChangingLogin.Login
    private let commands: [[String]]
    private var received: [ReplyValue] = []
    private var stream: ReconnectingStream?
    private var replies = ReplyStream(bytesMax: ObserverQuestions.replyBytesMax)
    private var deadline: LoopTimer?
    private let answered: (Outcome) -> Void

    /// Called in place of the answer if the connection fails.
    var failed: (ServerFailure) -> Void = { _ in }
    /// Nil without TLS, and until the handshake is done.
    package private(set) var certificate: CertificateTerm?

    package var isOver: Bool { deadline == nil }

    /// - Parameter options: nil for those of a Redis server.
    package init(
        _ context: ServerContext, _ server: Endpoint, _ login: ChangingLogin.Login, options: ConnectOptions? = nil, commands: [[String]] = [],
        answered: @escaping (Outcome) -> Void
    ) {
        self.login = login
        self.commands = commands
        self.answered = answered
        let options = options ?? context.redisConnectOptions(serverName: context.observers.serverName(of: server) ?? server.host)
        stream = ReconnectingStream(context, to: .name(server, isUrgent: false), peer: "server", backoff: nil, options: { options }, delegate: self)
        deadline = LoopTimer(context.loop, milliseconds: context.patienceMilliseconds) { [weak self] in self?.close() }
        stream?.connect()
    }

    package func close() {
        deadline = nil
        stream?.close()
    }

    func streamOpened(_ stream: ReconnectingStream) {
        certificate = stream.peerCertificateTerm.map(CertificateTerm.init)
        if login.password != nil { stream.send(OwnCommand.encode("AUTH", [login.user, login.password].compactMap { $0 })) }
        for words in commands { stream.send(OwnCommand.encode(words[0].uppercased(), words.dropFirst().map { Array($0.utf8) })) }
    }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            let count = commands.count + (login.password == nil ? 0 : 1)
            while received.count < count {
                guard let reply = try replies.next() else { return }
                received.append(reply)
            }
            answered(ErrorText.refusesPassword(received.first?.errorText ?? "") ? .refused : .accepted(received.suffix(commands.count)))
            close()
        } catch {
            close()
        }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) {
        deadline = nil
        failed(failure)
    }
}
