import Forwarding
import RESP

/// What one client asks the master that speaks for all, on a link for that alone.
public final class MasterQuestion {
    /// What an AUTH or a HELLO asks for.
    public struct Login {
        let user: [UInt8]?
        let password: [UInt8]
        /// Nil for AUTH.
        let protocolVersion: Int?

        public init(user: [UInt8]?, password: [UInt8], protocolVersion: Int?) {
            self.user = user
            self.password = password
            self.protocolVersion = protocolVersion
        }
    }

    /// A longer HELLO does more than log in.
    private static let loginArgumentsMax: Int = 5

    public let arguments: [[UInt8]]
    private let group: ServerGroup
    /// As whom it is asked; nil for a login.
    private let state: SessionState?
    /// Nil unless the link is one of that user's after Redis has accepted the request.
    private var login: Login?
    private let answered: () -> Void
    /// Whether another pool may consent in place of a late master, as it may to a login, which each link repeats.
    var isGrantedByAnyPool = false
    private var answer: ReplyValue?
    /// When each server was asked, by its pool's index, in monotonic milliseconds. A server whose link was lost is not listed.
    private var askedAt: [Int: Int] = [:]
    /// The links that were not ready when they were taken.
    private var awaitedLinks: [Int: (link: UpstreamLink, question: ServerQuestion)] = [:]

    /// - Parameter answered: is called when ``poll()`` has more to tell.
    public init(_ arguments: [[UInt8]], to group: ServerGroup, as state: SessionState?, answered: @escaping () -> Void) {
        (self.arguments, self.group, self.state, self.answered) = (arguments, group, state, answered)
    }

    public convenience init(_ arguments: [[UInt8]], to group: ServerGroup, checking login: Login, answered: @escaping () -> Void) {
        self.init(arguments, to: group, as: nil, answered: answered)
        self.login = arguments.count <= Self.loginArgumentsMax ? login : nil
    }

    /// Returns the answer. Until there is one, asks if it can, also again after a lost link.
    public func poll() -> ReplyValue? {
        guard answer == nil, let master = group.spokesman else { return answer }
        ask(master, mayRefuse: true)
        let isLate = master.pace.isLate || askedAt[master.index].map(master.pace.isOverdue) == true
        if answer == nil, isLate, let substitute = group.substitute(for: master) {
            ask(substitute, mayRefuse: substitute.isInCluster(with: master))
        }
        return answer
    }

    /// - Parameter mayRefuse: whether an error of `server` is the answer.
    private func ask(_ server: UpstreamPool, mayRefuse: Bool) {
        guard askedAt[server.index] == nil, mayRefuse || state == nil || isGrantedByAnyPool else { return }
        var forLogin: SessionState { SessionState(identity: server.access.isKnownToWantPassword() ? SessionState.unauthenticated : 0) }
        let there = group.linkState(for: state ?? forLogin, at: server)
        if state != nil, let refusal = server.acceptance(of: there, slot: 0).refusal {
            if mayRefuse { answer = .error(refusal) }
            return
        }
        let identity: Int? = server.hasRoute ? login.flatMap { server.users.knownIdentity(user: $0.user, password: $0.password) } : nil
        let reused: UpstreamLink? = identity.flatMap(server.idle.takeForLogin)
        let isReused: Bool = reused != nil
        let question = ServerQuestion(CommandWriter.encode(arguments), isOfClient: state == nil) { [weak self, state, login] result in
            if let (link, answer) = result {
                if state != nil {
                    server.idle.takeBack(link)
                } else if let login, answer.errorText == nil, isReused || server.greetings.version != nil {
                    link.loggedIn(by: login)
                    server.idle.keep(link)
                } else if isReused {
                    link.hasFormerPassword = answer.errorText.map(ErrorText.refusesPassword) ?? false
                    server.idle.keep(link)
                } else {
                    // An error does not tell which user the link has now. And only the handshake of a user's new link learns the server's facts.
                    link.discard()
                }
            }
            self?.received(result?.answer, from: server, mayRefuse: mayRefuse)
        }
        question.isAwaitedByClient = true
        reused?.lend(to: question)
        guard let link = reused ?? server.links.link(carrying: there, mayCallScripts: false, for: question) else { return group.follow(server) }
        askedAt[server.index] = server.loop.nowMilliseconds
        if link.isReady { question.linkBecameReady(link) } else { awaitedLinks[server.index] = (link, question) }
    }

    /// Closes the links that are still being opened for it. At a frozen master, each refused client would leave one behind.
    public func abandon() {
        for (link, question) in exchange(&awaitedLinks, with: [:]).values where link.owner === question && !link.isReady { link.discard() }
    }

    private func received(_ reply: ReplyValue?, from server: UpstreamPool, mayRefuse: Bool) {
        guard answer == nil else { return }
        switch reply {
        // A lost master is not tried again at once.
        case nil: askedAt[server.index] = nil
        case .error where !mayRefuse: break
        default:
            answer = reply
            answered()
        }
    }
}
