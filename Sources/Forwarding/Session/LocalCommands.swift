/// The commands about the ``SessionState`` of a client that is not pinned. The proxy answers them where it knows the answer. Nothing of
/// the client may be in flight.
struct LocalCommands {
    let request: ClientRequest
    /// Where the request ends in the client's input.
    let end: Int
    let binding: Binding

    /// Returns the step for a client that has not shown the proxy's password.
    func stepBeforeLogin(_ session: inout ClientSession) -> SessionStep {
        switch request.kind {
        case .quit, .reset, .hello, .auth: step(&session)
        default: .answer(ClientAuthentication.required, end: end)
        }
    }

    func step(_ session: inout ClientSession) -> SessionStep {
        session.unsharedKind = request.kind
        session.needsLinkForLogin = request.isLogin && session.asksRedis
        switch request.kind {
        case .quit: return .close(LocalReply.ok, .requested)
        case .reset: return request.argumentCount == 1 ? .reset(LocalReply.reset, end: end) : .answer(LocalReply.wrongCount("reset"), end: end)
        case .clusterQuestion: return .describeCluster(request.arguments, end: end)
        case .auth: return auth(&session)
        // Redis decides what a client's own user may do.
        case _ where session.isAuthenticated && session.state.identity != 0 && !binding.isPlanned && !isCheckedElsewhere(for: session):
            return .needLink(end: end)
        case .hello: return hello(&session)
        case .select where binding.isPlanned || !session.window.expectsLargeReplies:
            return request.database.map { .select($0, end: end) } ?? .needLink(end: end)
        case .clientSetName where request.argumentCount == 3:
            guard LocalReply.isName(request.arguments[2]) else { return .answer(LocalReply.invalidName, end: end) }
            session.state.name = request.arguments[2]
            return .name(LocalReply.ok, end: end)
        case .clientGetName where request.argumentCount == 2:
            let name = session.state.name
            return .answer(name.isEmpty ? LocalReply.null(protocolVersion: session.state.protocolVersion) : LocalReply.bulk(name), end: end)
        case .clientSetInfo where request.argumentCount == 4:
            return .name(session.rules.libraries.setInfo(request.arguments, of: &session.library), end: end)
        default: return .needLink(end: end)
        }
    }

    /// Returns whether one master checks the request without a link of the client's own. Libraries send these on each new connection.
    private func isCheckedElsewhere(for session: borrowing ClientSession) -> Bool {
        guard session.isAnonymous else { return false }
        return switch request.kind {
        case .auth: request.isLogin
        case .hello: request.isLogin && request.argumentCount == 5 && session.asksRedis && request.encoded == nil
        case .select, .clientSetInfo: session.state.identity > 0
        default: false
        }
    }

    private func auth(_ session: inout ClientSession) -> SessionStep {
        guard let authentication = session.rules.authentication else {
            guard binding.isPlanned || isCheckedElsewhere(for: session), let password = request.arguments.last else { return .needLink(end: end) }
            return .logIn(user: request.argumentCount == 3 ? request.arguments[1] : nil, password: password, version: nil, name: nil, end: end)
        }
        if case .refused(let reply) = authentication.auth(request.arguments) {
            return .answer(reply, end: end)
        }
        session.isAuthenticated = true
        return .answer(LocalReply.ok, end: end)
    }

    /// Answers HELLO with what the server replied on a shared link. Redis itself answers if there are credentials for it, or if
    /// it would refuse the request.
    private func hello(_ session: inout ClientSession) -> SessionStep {
        var arguments = request.arguments
        switch session.rules.authentication?.hello(arguments, isAuthenticated: session.isAuthenticated) {
        case .refused(let reply): return .answer(reply, end: end)
        case .acceptedHello(let withoutLogin): arguments = withoutLogin
        case .accepted, nil: break
        }
        session.isAuthenticated = true
        guard arguments.count > 1 else { return .greet(version: session.state.protocolVersion, name: nil, end: end) }
        let hello = HelloRequest(arguments)
        let isKnownVersion = hello.version == 2 || hello.version == 3
        guard let version = hello.version, isKnownVersion, hello.isWellFormed else {
            guard binding.fansOut else { return .needLink(end: end) }
            return .answer(isKnownVersion ? LocalReply.invalidHello : LocalReply.unsupportedProtocol, end: end)
        }
        guard binding.isPlanned || arguments.count == (hello.name == nil ? 2 : 4) || isCheckedElsewhere(for: session) else {
            return .needLink(end: end)
        }
        if let name = hello.name, !LocalReply.isName(name) {
            return .answer(LocalReply.invalidName, end: end)
        }
        guard let password = hello.password else { return .greet(version: version, name: hello.name, end: end) }
        return .logIn(user: hello.user, password: password, version: version, name: hello.name, end: end)
    }
}
