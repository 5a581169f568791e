import Forwarding
import RESP

/// What one client behind routes or a cluster asks the master that speaks for all, on a link for that alone.
public final class MasterQuestion {
    public let arguments: [[UInt8]]
    private let group: ServerGroup
    /// As whom it is asked; nil for a login, whose link nobody uses afterwards.
    private let state: SessionState?
    private let answered: () -> Void
    /// Whether another pool may consent in place of a late master, as it may to a login, which each link repeats.
    var isGrantedByAnyPool = false
    private var answer: ReplyValue?
    /// When each server was asked, by its pool's index, in monotonic milliseconds. A server whose link was lost is not listed.
    private var askedAt: [Int: Int] = [:]

    /// - Parameter answered: is called when ``poll()`` has more to tell.
    public init(_ arguments: [[UInt8]], to group: ServerGroup, as state: SessionState?, answered: @escaping () -> Void) {
        (self.arguments, self.group, self.state, self.answered) = (arguments, group, state, answered)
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
        let forLogin = SessionState(identity: server.access.isKnownToWantPassword() ? SessionState.unauthenticated : 0)
        let there = group.linkState(for: state ?? forLogin, at: server)
        if state != nil, let refusal = server.acceptance(of: there, slot: 0).refusal {
            if mayRefuse { answer = .error(refusal) }
            return
        }
        let question = ServerQuestion(CommandWriter.encode(arguments), isOfClient: state == nil) { [weak self, isLogin = state == nil] result in
            if let link = result?.link { if isLogin { link.discard() } else { server.idle.takeBack(link) } }
            self?.received(result?.answer, from: server, mayRefuse: mayRefuse)
        }
        guard let link = server.links.link(carrying: there, for: question) else { return group.follow(server) }
        askedAt[server.index] = server.loop.nowMilliseconds
        if link.isReady { question.linkBecameReady(link) }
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
