import Access
import Forwarding

/// Shows a new password on one link, as soon as the link's owner is between two commands.
final class LinkRenewal {
    /// An owner that is never idle holds its requests back, in every other period of this length. So they do not wait for a slow
    /// command until they are refused.
    private static let drainMilliseconds = 500

    private let login: ChangingLogin.Login
    private let dueAt: Int
    private var exchange: LoginExchange?
    private var hasHeldRequests = false

    init(_ login: ChangingLogin.Login, now: Int) {
        self.login = login
        dueAt = now
    }

    var isSent: Bool { exchange != nil }

    func holdsRequests(on link: UpstreamLink) -> Bool {
        guard isDraining(link) else { return false }
        hasHeldRequests = true
        return true
    }

    private func isDraining(_ link: UpstreamLink) -> Bool {
        let period = (link.pool.loop.nowMilliseconds - dueAt) / Self.drainMilliseconds
        guard !isSent, !period.isMultiple(of: 2) else { return false }
        return switch link.loginChance {
        case .now, .nowWithoutReply, .afterReplies: true
        case .afterUnblocking, .onNewLink, .notNow: false
        }
    }

    /// Sends AUTH if that is possible now. The owner must have read all that was received.
    func proceed(on link: UpstreamLink) {
        guard !isSent, link.renewal === self else { return }
        guard link.carried.identity == 0 else { return cancel(on: link) }
        switch link.loginChance {
        case .now(let topics):
            let begun = LoginExchange(login.request, suspending: topics)
            exchange = begun
            link.send(begun.requests)
        case .nowWithoutReply:
            link.send(login.request)
            end(on: link, isAccepted: true)
        case .afterReplies, .afterUnblocking, .onNewLink, .notNow: if isDraining(link) { return }
        }
        releaseRequests(on: link)
    }

    /// Gives up, unless AUTH is on its way.
    func cancel(on link: UpstreamLink) {
        guard !isSent else { return }
        link.renewal = nil
        releaseRequests(on: link)
    }

    private func releaseRequests(on link: UpstreamLink) {
        guard hasHeldRequests else { return }
        hasHeldRequests = false
        link.pool.waiters.wakeLater()
        link.pool.loop.atTurnEnd { link.owner?.linkTakesRequestsAgain() }
    }

    @inline(never) func received(_ bytes: UnsafeRawBufferPointer, on link: UpstreamLink) {
        var passed: [UInt8] = []
        guard let outcome = exchange?.received(bytes, passing: &passed) else {
            link.read(bytes)
            return proceed(on: link)
        }
        if case .over(let isAccepted) = outcome { end(on: link, isAccepted: isAccepted) }
        if !passed.isEmpty { passed.withUnsafeBytes(link.read) }
        guard outcome == .failed else { return }
        link.pool.renewal.doubtLogin()
        link.abandon("could not log in again")
    }

    private func end(on link: UpstreamLink, isAccepted: Bool) {
        link.renewal = nil
        if isAccepted { link.ownLogin = login } else { link.pool.renewal.doubtLogin() }
    }
}

extension ChangingLogin.Login {
    /// AUTH, spelled so that no client's MONITOR shows it.
    var request: [UInt8] { OwnCommand.encode("AUTH", [user, password].compactMap { $0 }) }
}
