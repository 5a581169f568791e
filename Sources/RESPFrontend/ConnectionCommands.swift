import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP
import Upstream

/// Answers the commands about a client's connection that need no link of its own: SELECT, HELLO, names and logins. Each is answered once
/// Redis has accepted a link with the new state.
struct ConnectionCommands {
    typealias StepResult = RESPConnection.StepResult
    /// Bytes of an error text that are logged.
    private static let reasonBytesMax = 64

    let client: RESPConnection
    private var pool: UpstreamPool { client.pool }
    private var shownUser: String { client.userName.isEmpty ? pool.users.ownName : client.userName }
    private var sender: RequestSender { RequestSender(client: client) }

    /// Returns nil if Redis has accepted a link with the `wanted` state.
    private func awaitLink(carrying wanted: SessionState) -> StepResult? {
        if client.refusesDespiteLink { return sender.refuseIfOverdue(1) }
        let seen = sender.seen(with: wanted)
        guard client.group == nil else {
            let answer = pool.acceptance(of: wanted, slot: Int(client.owner.slot))
            return answer.link != nil ? nil : sender.withoutLink(answer.refusal.map(Dispatcher.Answer.refused) ?? .awaitsLink)
        }
        return switch client.dispatcher.sharedLink(at: pool, for: seen) {
        case .ready, .full: nil
        case let answer: sender.withoutLink(answer)
        }
    }

    private func finish(with reply: [UInt8]) -> StepResult {
        client.router?.adopt(client.session.state)
        client.router?.forgetCaching()
        return give(reply)
    }

    private func give(_ reply: [UInt8]) -> StepResult {
        client.stopWaiting()
        client.answer(reply)
        return .done
    }

    func select(_ database: Int) -> StepResult {
        guard client.session.inFlight == 0 else { return selectInPipeline(database) }
        var wanted = client.session.state
        wanted.database = database
        // Every server has the first database, so a client need not wait for a pool that it may never use.
        let isCertain = client.group != nil && database == 0 && !client.refusesDespiteLink
        if client.group == nil, wanted.identity > 0 {
            let result = selectAsUser(wanted)
            if result != .waits {
                client.slowPath?.selection = nil
            }
            return result
        }
        if !isCertain, let result = awaitLink(carrying: wanted) {
            return result
        }
        client.session.state.database = database
        return finish(with: LocalReply.ok)
    }

    private func selectAsUser(_ wanted: SessionState) -> StepResult {
        switch client.slowPath?.selection?.outcome {
        case .reply(let reply):
            count(.select, isError: false)
            if reply == LocalReply.ok {
                client.session.state.database = wanted.database
            }
            return finish(with: reply)
        case .awaited: break
        case .lost, nil:
            if let result = awaitLink(carrying: wanted) {
                return result
            }
            let question = client.dispatcher.link.flatMap { link in SelectQuestion(on: link) { [weak client] in client?.proceed() } }
            guard let question else { return sender.useOwnLink(endsHere: true) }
            client.begunSlowPath.selection = question
        }
        return sender.refuseIfOverdue(1)
    }

    /// Counts a command that one master has answered.
    private func count(_ kind: CommandKind, isError: Bool) {
        client.context.countCommands(1, of: client.owner)
        pool.tally.count(kind)
        if isError {
            pool.tally.countError(kind)
        }
    }

    private func selectInPipeline(_ database: Int) -> StepResult {
        let isPresent: Bool = database == client.session.state.database
        guard isPresent || pool.links.allowOptionalLink(as: client.session.state.identity), client.dispatcher.takesRouterNext(),
            let router = client.router, isPresent ? router.selectPresentDatabase() : router.selectInPipeline(database)
        else { return .waits }
        client.session.state.database = database
        client.session.shared(1)
        return .done
    }

    func greet(_ version: Int, _ name: [UInt8]?) -> StepResult {
        var wanted = client.session.state
        wanted.protocolVersion = version
        let facts: ReplyValue?
        if let group = client.group {
            if wanted.identity == SessionState.unauthenticated {
                return pool.access.verdictOnNewcomers() == .served ? sender.withoutLink(.accessChanged) : finish(with: LocalReply.helloWithoutLogin)
            }
            facts = client.refusesDespiteLink ? nil : group.greeting(for: wanted)
            if case .error(let text)? = facts { return sender.withoutLink(.refused(text)) }
        } else {
            if let result = awaitLink(carrying: wanted) { return result }
            guard pool.greetings.areFresh(for: wanted) else { return sender.refuseIfOverdue(1) }
            facts = pool.greetings.told(protocolVersion: version)
            // A server that does not know HELLO answers it itself.
            if facts == nil, !client.isRefusing, OwnLinkChoice(client: client).pin() { return .again }
        }
        guard let facts else { return sender.refuseIfOverdue(1) }
        return greet(version, name, with: facts)
    }

    private func greet(_ version: Int, _ name: [UInt8]?, with facts: ReplyValue) -> StepResult {
        StateChange(protocolVersion: version, name: name).apply(to: &client.session.state)
        pool.idle.expect(client.session.state)
        guard name == nil || OwnLinkChoice(client: client).showName() else { return .waits }
        client.knowsNumber = true
        let presentsCluster = client.context.settings.listen.presentsCluster
        return finish(
            with: GreetingReply.make(facts, protocolVersion: version, clientID: Int64(client.number.value), presentsCluster: presentsCluster))
    }

    /// Answers a ``LibraryGreeting`` as the master has. Returns nil for any other request, and for one that the master must get.
    func answerGreeting(_ request: Span<UInt8>) -> StepResult? {
        let identity = client.session.state.identity
        guard identity >= 0, client.router?.state.isEmpty != false, let greeting = LibraryGreeting(request) else { return nil }
        guard client.session.inFlight == 0 else { return .waits }
        if client.refusesDespiteLink { return sender.refuseIfOverdue(1) }
        let bytes = [UInt8](request)
        let answer =
            pool.serverGroup?.answer(to: greeting, bytes, as: identity)
            ?? pool.greetingReplies.answer(to: greeting, bytes, as: identity, isForGroup: false)
        return switch answer {
        case .reply(let reply): give(reply)
        case .awaited: sender.refuseIfOverdue(1)
        case .unshared: nil
        }
    }

    func showName(thenAnswer reply: [UInt8]) -> StepResult { OwnLinkChoice(client: client).showName() ? give(reply) : .waits }

    /// Answers CLIENT ID without a link to the master: libraries ask for it before their first read.
    func tellNumber() -> StepResult {
        client.knowsNumber = true
        return give(Array(":\(client.number.value)\r\n".utf8))
    }

    /// Answers a question about the cluster that the port says it is, with the configured address or the one that the client has connected to.
    func describeCluster(_ arguments: [[UInt8]]) -> StepResult {
        let reached = client.socket?.localAddress.flatMap { Endpoint("\($0)", defaultPort: nil) }
        let presented = PresentedCluster(client.context.settings.listen.announced ?? reached ?? Endpoint(host: "", port: 0))
        client.answer(presented.reply(to: arguments, protocolVersion: client.session.state.protocolVersion))
        return .done
    }

    // MARK: Logins

    /// Returns nil if the client's user has the right.
    func checkRights(_ question: RightsQuestion) -> StepResult? {
        switch pool.group.rights.verdict(on: question, as: client.session.state.identity) {
        case .permitted: nil
        case _ where client.session.inFlight > 0: .waits
        case .forbidden(let text): give(Array("-\(text)\r\n".utf8))
        case .unknown: sender.refuseIfOverdue(1)
        }
    }

    /// Lets a master check a login.
    ///
    /// - Parameter version: that of a HELLO; nil for AUTH.
    func logIn(_ user: [UInt8]?, _ password: [UInt8], version: Int?, name: [UInt8]?, by request: Span<UInt8>) -> StepResult {
        let state = client.begunSlowPath
        let isInline = request[0] != UInt8(ascii: "*")
        let arguments = isInline ? [Array("AUTH".utf8), user, password].compactMap { $0 } : RequestArguments.all(of: request)
        if state.login?.arguments != arguments {
            let login = MasterQuestion.Login(user: user, password: password, protocolVersion: isInline ? nil : version)
            state.login = MasterQuestion(arguments, to: pool.group, checking: login) { [weak client] in client?.proceed() }
        }
        let isAtOneMaster = client.group == nil
        // The pools of the servers have their own, which can change while the client stays.
        let answer = !isAtOneMaster && pool.users.isOwn(user: user, password: password) ? .simpleString("OK") : state.login?.poll()
        if isAtOneMaster, let answer {
            count(.auth, isError: answer.errorText != nil)
        }
        let result: StepResult
        switch answer {
        case nil: result = sender.refuseIfOverdue(1)
        case .error(let text):
            noteRefusalByRedis(user: user)
            result = finish(with: Array("-\(text)\r\n".utf8))
        case let consent?:
            let formerUser: String = shownUser
            client.loggedIn(as: pool.users.identity(user: user, password: password))
            result = version.map { isAtOneMaster ? greet($0, name, with: consent) : greet($0, name) } ?? finish(with: LocalReply.ok)
            // The links of its subscriptions would keep the rights of the former user.
            if client.router?.isSubscribed == true, shownUser != formerUser {
                client.close(.stateLost)
            }
        }
        if result == .done { state.login = nil }
        return result
    }

    /// Gives the session's own reply to `request`.
    func answer(_ reply: [UInt8], to request: Span<UInt8>) -> StepResult {
        if ClientAuthentication.isRefusal(reply) {
            client.context.counters.authenticationFailures += 1
            noteRefusal(reply, of: request)
        }
        client.answer(reply)
        return .done
    }

    /// Logs that a client was refused with `reply`, because its password is missing or wrong.
    func noteRefusal(_ reply: [UInt8], of request: Span<UInt8>) {
        let words = reply.first == UInt8(ascii: "-") ? String(decoding: reply.dropFirst().prefix { $0 != ASCII.carriageReturn }, as: UTF8.self) : ""
        client.context.refusedClient(client.socket, .resp, user: Self.user(in: request), String(words.prefix(Self.reasonBytesMax)))
    }

    /// Counts and logs a login that Redis refused.
    func noteRefusalByRedis(user: [UInt8]?) {
        client.context.counters.authenticationFailures += 1
        client.context.refusedClient(client.socket, .resp, user: user, "refused by Redis")
    }

    /// Returns the user that an AUTH, or a HELLO with AUTH, names; nil if none.
    private static func user(in request: Span<UInt8>) -> [UInt8]? {
        guard request.count <= 4096, request.count > 0 else { return nil }
        let arguments = request[0] == UInt8(ascii: "*") ? RequestArguments.all(of: request) : InlineRequest.arguments(of: request) ?? []
        guard let name = arguments.first else { return nil }
        if ASCII.equalsIgnoringCase(name.span, "AUTH"), arguments.count == 3 { return arguments[1] }
        guard ASCII.equalsIgnoringCase(name.span, "HELLO"),
            let option = arguments.dropFirst(2).firstIndex(where: { ASCII.equalsIgnoringCase($0.span, "AUTH") }),
            option + 2 < arguments.count
        else { return nil }
        return arguments[option + 1]
    }
}
