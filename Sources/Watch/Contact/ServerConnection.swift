import Access
import Bytes
import EventLoop
import Forwarding
import RESP
import Servers

/// A control connection to one Redis server, on which the same questions are asked again and again.
final class ServerConnection<Questions: ServerQuestions>: ReconnectingStreamDelegate, RenewingConnection {
    /// The result of one round of questions.
    enum Answer {
        /// - Parameter askedAt: when the round began, in monotonic milliseconds.
        case found(Questions.Finding, from: SocketAddress, askedAt: Int)
        /// The connection was lost, or the server has not answered within ``ServerContext/patienceMilliseconds``.
        case lost(ServerFailure)
    }

    /// A peer that closes connections without any answer may want TLS, or be a proxy that knows few commands. PING alone tells which.
    private enum Acquaintance {
        case none, closesUnanswered, answersPing, answersQuestions
    }

    private enum Awaited {
        case login
        case pong
        case renewal(ChangingLogin.Login)
        case answer(Questions.Question)
    }

    let endpoint: Endpoint
    /// The name that the server's certificate must carry on the next connection.
    var serverName: String
    private(set) var questions: Questions
    private let context: ServerContext
    private var answered: ((Answer) -> Void)?
    private var stream: ReconnectingStream?
    private var replies = ReplyStream(bytesMax: Questions.replyBytesMax)
    /// What the next replies answer, oldest first.
    private var awaited: [Awaited] = []
    /// What was shown on the present connection.
    private(set) var login = ChangingLogin.Login(nil)
    private var isLoggedIn = false
    private var isRenewalDue = false
    private var acquaintance: Acquaintance = .none
    private var deadline: LoopTimer?
    /// When the unanswered round began, in monotonic milliseconds; nil if there is none.
    private(set) var askedAt: Int?

    var isIdle: Bool { askedAt == nil && stream?.isOpen != true }
    /// The server's address on the current or last connection.
    var address: SocketAddress? { stream?.address }

    /// - Parameters:
    ///   - address: where to connect; nil for wherever the name of `endpoint` leads.
    ///   - answered: called after every round, and when the connection is lost, on the control loop.
    init(
        _ context: ServerContext, _ endpoint: Endpoint, at address: SocketAddress? = nil, _ questions: Questions, answered: @escaping (Answer) -> Void
    ) {
        (self.context, self.endpoint, self.questions, self.answered) = (context, endpoint, questions, answered)
        serverName = endpoint.host
        login = context.redisLogin.shown
        stream = ReconnectingStream(
            context, to: address.map { .address($0) } ?? .name(endpoint, isUrgent: true), peer: "server", backoff: nil,
            options: { [unowned self] in context.redisConnectOptions(serverName: serverName) }, delegate: self)
        context.logins.add(self)
    }

    /// Begins a round, and connects first if necessary. Does nothing while a round is unanswered.
    func ask() {
        guard let stream, askedAt == nil else { return }
        askedAt = context.loop.nowMilliseconds
        deadline = LoopTimer(context.loop, milliseconds: context.patienceMilliseconds) { [weak self] in
            // If this timer is the first to notice a sleep, the connection may be gone by now.
            self?.stream?.fail(.silence)
        }
        sendRenewalIfDue()
        if stream.isOpen { send(questions.begin(isConnectionNew: false)) } else { stream.connect() }
    }

    /// Sends an empty line, which Redis ignores. It wakes the server, which then ends a blocking command whose time is over.
    func wakeServer() { if askedAt != nil, stream?.isOpen == true { stream?.send([ASCII.carriageReturn, ASCII.lineFeed]) } }

    /// Disconnects, so that the next round resolves the name again.
    func restart() {
        endRound()
        stream?.disconnect()
    }

    /// Closes the connection for good, without a further answer.
    func close() {
        answered = nil
        endRound()
        stream.take()?.close()
    }

    private func endRound() { (deadline, askedAt) = (nil, nil) }

    private func send(_ asked: [(Questions.Question, command: [String])]) {
        var output: [UInt8] = []
        output.reserveCapacity(64 * asked.count)
        for (question, command) in asked {
            awaited.append(.answer(question))
            CommandWriter.appendHead(argumentCount: command.count, to: &output)
            for var word in command { word.withUTF8 { CommandWriter.appendBulk($0, to: &output) } }
        }
        stream?.send(output)
    }

    private func take(_ step: Questions.Step) {
        switch step {
        case .wait: break
        case .ask(let asked): send(asked)
        case .found(let finding):
            guard let askedAt, let address = stream?.address else { return }
            endRound()
            answered?(.found(finding, from: address, askedAt: askedAt))
        }
    }

    private var hasFormerPassword: Bool { isLoggedIn && stream?.isOpen == true && context.redisLogin.configured.renews(login) }

    func renewLogin() -> Bool {
        isRenewalDue = hasFormerPassword
        sendRenewalIfDue()
        return hasFormerPassword
    }

    /// A server that has other replies to send may give none to an AUTH that it refuses.
    private func sendRenewalIfDue() {
        guard awaited.isEmpty, exchange(&isRenewalDue, with: false), hasFormerPassword else { return }
        let next = context.redisLogin.configured
        awaited.append(.renewal(next))
        stream?.send(OwnCommand.encode("AUTH", [next.user, next.password].compactMap { $0 }))
    }

    private func renewalAnswered(_ reply: ReplyValue, to next: ChangingLogin.Login) {
        let isAccepted = reply.errorText == nil
        if isAccepted { login = next }
        context.redisLogin.tried(next, isAccepted: isAccepted)
        if hasFormerPassword { context.logins.renewLater() }
    }

    private func loginAnswered(_ reply: ReplyValue) {
        isLoggedIn = reply.errorText == nil
        if hasFormerPassword { context.logins.renewLater() }
        guard case .error(let text) = reply else { return }
        if context.redisRefused(login, text) {
            stream?.reconnect()
        } else if NeedlessPassword.isMeant(by: text) {
            context.noteLoginTrouble("Redis has no password: redis.password is not needed", of: endpoint)
        } else if context.servesDespiteRefusedPassword {
            context.noteLoginTrouble("Redis refuses the password: \(ErrorText.withoutArguments(text))", of: endpoint)
        } else {
            stream?.fail(ServerFailure(reply: text))
        }
    }

    // MARK: ReconnectingStreamDelegate

    func streamOpened(_ stream: ReconnectingStream) {
        replies = ReplyStream(bytesMax: Questions.replyBytesMax)
        awaited = []
        isLoggedIn = false
        if let address = stream.localAddress { context.process.watchSpeaks(from: "\(address)") }
        login = context.redisLogin.shown
        if let password = login.password {
            var output: [UInt8] = []
            CommandWriter.appendAuthentication(user: login.user, password: password, to: &output)
            awaited.append(.login)
            stream.send(output)
        }
        guard acquaintance == .closesUnanswered else { return send(questions.begin(isConnectionNew: true)) }
        awaited.append(.pong)
        stream.send(CommandWriter.encode("PING"))
    }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            while let reply = try replies.next() {
                if let failure = reply.failure, failure.isGreeting { return stream.fail(failure) }
                guard !awaited.isEmpty else { continue }
                switch awaited.removeFirst() {
                case .login: loginAnswered(reply)
                case .renewal(let next): renewalAnswered(reply, to: next)
                case .pong:
                    acquaintance = .answersPing
                    send(questions.begin(isConnectionNew: true))
                case .answer(let question):
                    acquaintance = .answersQuestions
                    take(questions.received(reply, to: question))
                }
                if !stream.isOpen { return }
            }
        } catch {
            stream.fail(ServerFailure(.unreadable, "unreadable reply"))
        }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) {
        endRound()
        var failure: ServerFailure = failure
        if acquaintance != .answersQuestions {
            failure.followsPong = failure.kind == .closed && acquaintance == .answersPing
            acquaintance = failure.kind == .closed ? .closesUnanswered : .none
        }
        answered?(.lost(failure))
    }
}
