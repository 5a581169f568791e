import Cache
import Forwarding

/// The users that clients of a pool have logged in as.
extension UpstreamPool {
    /// Redis's error for clients without a password, if it requires one.
    public static let wantsPassword = "NOAUTH Authentication required."

    /// Returns the number of a pair of user and password that Redis has accepted; nil if there are too many.
    public func identity(user: [UInt8]?, password: [UInt8], isConfigured: Bool = false) -> Int? {
        guard let (number, forgotten) = identities.number(user: user, password: password, isConfigured: isConfigured) else { return nil }
        if let forgotten { sharedLinks.dropGroups(of: forgotten) }
        return number
    }

    /// Returns whether these are the proxy's own user and password.
    public func isOwn(user: [UInt8]?, password: [UInt8]) -> Bool { identities.isOwn(user: user, password: password) }

    /// Returns the user name of an identity; empty for the proxy's own.
    public func userName(_ identity: Int) -> String {
        identities.credentials(of: identity).map { String(decoding: $0.user ?? Array("default".utf8), as: UTF8.self) } ?? ""
    }

    /// The user that clients without one of their own are at the server.
    public var ownUserName: String { login.shown.user.map { String(decoding: $0, as: UTF8.self) } ?? "default" }

    /// Notes that a client has changed its identity.
    public func identityChanged(from old: Int, to new: Int) {
        guard old != new else { return }
        identities.changeHolders(of: old, by: -1)
        identities.changeHolders(of: new, by: 1)
    }

    /// Notes that a client with the identity `former` has logged in as `number`.
    public func shown(_ number: Int, by former: Int) { identities.note(former, before: number) }

    /// Returns whether a link that was refused with this error can be opened if another user selects its database.
    public func findsIntroducer(_ state: SessionState, _ words: String) -> Bool {
        words.hasPrefix("NOPERM") && identities.mustBeIntroduced(state.identity)
    }

    /// Gives up the links of the proxy's former user as soon as they are free, and what was remembered for it. The new one may have fewer rights.
    func ownUserChanged() {
        for link in links.values where link.carried.identity == 0 { link.isSpent = true }
        sharedLinks.replace()
        idle.releaseSpent()
        if context.watchedKeys != nil { KeyVersions.shared.changed(.any) }
    }

    /// Notes that a client has chosen `state`, so that idle links should have it.
    public func expects(_ state: SessionState) { idle.expect(state) }

    /// Whether an idle link with the proxy's own identity is ready.
    public var hasOwnLinkReady: Bool { idle.holdsOwn }
}
