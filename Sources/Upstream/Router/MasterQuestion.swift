import Forwarding
import RESP

/// What one client behind routes or a cluster asks the master that speaks for all, on a link for that alone.
public final class MasterQuestion {
    public let arguments: [[UInt8]]
    private let group: ServerGroup
    /// As whom it is asked; nil for a login, whose link nobody uses afterwards.
    private let state: SessionState?
    private let answered: () -> Void
    private var answer: ReplyValue?
    private var isAsking = false

    /// - Parameter answered: is called when ``poll()`` has more to tell.
    public init(_ arguments: [[UInt8]], to group: ServerGroup, as state: SessionState?, answered: @escaping () -> Void) {
        (self.arguments, self.group, self.state, self.answered) = (arguments, group, state, answered)
    }

    /// Returns the answer. Until there is one, asks if it can, also again after a lost link.
    public func poll() -> ReplyValue? {
        guard answer == nil, !isAsking, let master = group.spokesman else { return answer }
        let forLogin = SessionState(identity: master.access.isKnownToWantPassword() ? SessionState.unauthenticated : 0)
        guard let there = state.map({ group.state($0, at: master) }) ?? forLogin else { return nil }
        if state != nil, let refusal = master.acceptance(of: there, slot: 0).refusal { return .error(refusal) }
        let question = ServerQuestion(CommandWriter.encode(arguments)) { [weak self, isLogin = state == nil] result in
            if let link = result?.link { if isLogin { link.discard() } else { master.idle.takeBack(link) } }
            guard let self else { return }
            (isAsking, answer) = (false, result?.answer)
            // A lost master is not tried again at once.
            if answer != nil { answered() }
        }
        guard let link = master.links.link(carrying: there, for: question) else {
            group.follow(master)
            return nil
        }
        isAsking = true
        if link.isReady { question.linkBecameReady(link) }
        return nil
    }
}
