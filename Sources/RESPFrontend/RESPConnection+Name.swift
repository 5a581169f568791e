import Forwarding
import Upstream

/// Shows clients with names in the server's CLIENT LIST, as long as there are few of them: such a client holds a link with its
/// name, whether or not its commands use it.
extension RESPConnection {
    /// Handles a change of the client's name or library. Returns whether the client can be answered: the server shows the name,
    /// or cannot.
    func nameChanged() -> Bool {
        if isRefusing || isNameHidden {
            isNameHidden = false
            return true
        }
        if own == nil {
            guard !session.state.name.isEmpty, let link = pool.dedicatedLinks.namedLink(carrying: session.state, for: self) else { return true }
            own = OwnLink(link: link, replies: pool.ownReplies.take(nestingDepthMax: pool.nestingDepthMax), showsName: true)
        }
        guard let link = own?.link else { return true }
        if link.isReady, var preparation = LinkPreparation(from: link.carried, to: session.state) {
            preparation.confirmName()
            link.prepare(session.state, preparation)
        }
        guard link.isReady else {
            waitForLink()
            return false
        }
        link.show(session.library)
        return true
    }

    /// Handles the end of a link that was to show the client's name. Returns false if it was used for more than that.
    func namedLinkFailed(_ reason: LinkEnd) -> Bool {
        guard own?.showsName == true, !session.isPinned else { return false }
        switch reason {
        case .lost, .fenced: return false
        case .handshake, .unreachable: break
        }
        forgetOwnLink()
        isNameHidden = true
        processPending()
        if hasEnded { closeWhenSettled() }
        return true
    }

    /// Forgets the own link, which has ended.
    func forgetOwnLink() {
        if own?.showsName == true { pool.dedicatedLinks.namedLinkEnded() }
        own = nil
    }
}
