/// The user and password for a server, and the ones before a change.
///
/// Servers, and those who log in to them, never learn of a new password in the same moment. Until a server knows it, it gets the former one.
public struct ChangingLogin: Sendable {
    /// A user and password to show; without a password, nothing is shown.
    public struct Login: Sendable, Equatable {
        public let user: [UInt8]?
        public let password: [UInt8]?

        public init(user: [UInt8]?, password: [UInt8]?) { (self.user, self.password) = (user, password) }
    }

    /// How long after a change of mind both are taken to be refused, in milliseconds.
    private static let pauseMilliseconds = 1000

    /// What to show now.
    public private(set) var shown: Login
    public private(set) var configured: Login
    private var other: Login?
    private var switchedAt: Int?

    public init(_ login: Login) { (shown, configured) = (login, login) }

    /// Takes over the configured login. The one that was shown until now stays as the former one.
    public mutating func change(to login: Login) {
        guard login != configured else { return }
        if shown != login { other = shown }
        (shown, configured, switchedAt) = (login, login, nil)
    }

    /// Notes what a server has said to `login` on a connection that was logged in already, so that new connections show what works.
    public mutating func tried(_ login: Login, isAccepted: Bool) {
        guard login == configured, isAccepted != (shown == login), let next = other else { return }
        other = shown
        shown = next
        switchedAt = nil
    }

    /// Notes that a server has refused `login`. Returns whether it is worth trying again at once, with what is shown now.
    public mutating func refused(_ login: Login, now: Int) -> Bool {
        guard login == shown else { return true }
        guard let other, switchedAt.map({ now - $0 > Self.pauseMilliseconds }) ?? true else { return false }
        (shown, self.other, switchedAt) = (other, shown, now)
        return true
    }
}

extension ChangingLogin.Login {
    /// Returns whether it is another password for the user of `former`.
    public func renews(_ former: Self) -> Bool { user == former.user && password != nil && former.password != nil && password != former.password }

    /// - Parameter credentials: nil to show nothing.
    public init(_ credentials: Credentials?) {
        self.init(user: credentials?.user.map { Array($0.utf8) }, password: credentials?.password.revealedBytes)
    }
}
