import Access
import Forwarding
import RESP

/// Moves the open links of one pool to a changed password, because managed servers close a connection when its token expires.
///
///     password changed ──▶ tried on a spare link ──accepted──▶ each link, by its ``LoginChance``
///                                 ▲     └──refused──┐
///                                 └─────────────────┘
final class LoginRenewal {
    private static let retryMilliseconds = 1000
    /// Each ended command needs a new link, so they are ended in batches.
    private static let unblockedMax = 128

    private unowned let pool: UpstreamPool
    /// Whether a link may have a former password.
    private var isDue = false
    private var accepted: ChangingLogin.Login?
    private var reportedAsRefused: ChangingLogin.Login?
    private var isAsking = false
    private var nextQuestionAt = 0
    private var mayUnblock = true
    private var unblocking: Unblocking?

    init(_ pool: UpstreamPool) { self.pool = pool }

    func loginChanged() {
        doubtLogin()
        nextQuestionAt = 0
        mayUnblock = true
    }

    /// Leaves the links alone until the server has accepted the password again.
    func doubtLogin() {
        isDue = true
        accepted = nil
        for link in pool.links.all.values { link.renewal?.cancel(on: link) }
    }

    func linkSettled(_ link: UpstreamLink) { if isOutdated(link) { doubtLogin() } }

    private func isOutdated(_ link: UpstreamLink) -> Bool { link.carried.identity == 0 && pool.settings.login.renews(link.ownLogin) }

    func sweep(now: Int) {
        guard isDue, pool.hasRoute else { return }
        let outdated = pool.links.all.values.filter { isOutdated($0) || $0.renewal != nil }
        isDue = !outdated.isEmpty
        guard isDue else { return }
        guard let accepted else { return tryLogin(pool.settings.login) }
        for link in outdated {
            link.renewal = link.renewal ?? LinkRenewal(accepted, now: now)
            link.renewal?.proceed(on: link)
            if link.loginChance == .onNewLink { link.owner?.replace(link) }
        }
        if mayUnblock, unblocking?.isOver != false, outdated.contains(where: isBlocked) { unblock() }
    }

    private func tryLogin(_ login: ChangingLogin.Login) {
        ask(login.request) { [self] link, answer in
            let isAccepted = answer.text == "OK"
            if isAccepted { link.ownLogin = login }
            pool.idle.keep(link)
            guard login == pool.settings.login else { return }
            pool.users.login.tried(login, isAccepted: isAccepted)
            if isAccepted {
                accepted = login
                nextQuestionAt = 0
            } else if exchange(&reportedAsRefused, with: login) != login {
                pool.context.notice(
                    "Redis refuses the new password; open connections stay logged in with the former one", ["master": "\(pool.topology.masterName)"])
            }
        }
    }

    private func isBlocked(_ link: UpstreamLink) -> Bool {
        pool.settings.keepsClients && link.renewal?.isSent == false && link.loginChance == .afterUnblocking && link.hasOnlyBlockingCommand
            && link.owedReplyCount == 0 && link.serverID != nil
    }

    /// ``Unblocking`` cuts the links whose commands it cannot end, so the right to end them is tried first, with an id that no client has.
    private func unblock() {
        ask(OwnCommand.encode("CLIENT", "UNBLOCK", "0")) { [self] messenger, answer in
            if case .error(let text) = answer {
                mayUnblock = text.hasPrefix("BUSY")
                return pool.idle.keep(messenger)
            }
            let blocked = pool.links.all.values.filter(isBlocked).prefix(Self.unblockedMax)
            guard !blocked.isEmpty else { return pool.idle.keep(messenger) }
            let links = blocked.compactMap { link in link.serverID.map { (link, $0) } }
            unblocking = pool.unblockings.begin(links) { _ in messenger }
            nextQuestionAt = 0
        }
    }

    /// Asks on a link with nothing else in flight, where even a refused AUTH is answered.
    private func ask(_ request: [UInt8], answered: @escaping (UpstreamLink, ReplyValue) -> Void) {
        guard !isAsking, pool.loop.nowMilliseconds >= nextQuestionAt else { return }
        nextQuestionAt = pool.loop.nowMilliseconds + Self.retryMilliseconds
        let question = ServerQuestion(request) { [self] result in
            isAsking = false
            if let result { answered(result.link, result.answer) }
        }
        if let link = pool.idle.takeQuiet() {
            isAsking = true
            return question.ask(on: link)
        }
        // Such a link is opened even if clients hold all that the pool may have.
        let link = pool.links.open(carrying: SessionState(), isForAccessCheck: true, for: question)
        link?.spend()
        isAsking = link != nil
    }
}
