/// The users whose transactions may use the shared links of one pool on one loop.
///
/// A server that has renamed EXEC, or an old one that refuses it, leaves the transaction open, and the commands of other clients would become
/// part of it. So a user's transactions use links of their own until one has run there.
public final class TransactionTrust {
    public struct PushRight: Hashable {
        let identity: Int
        public let end: PopTrial.ListEnd

        public init(of identity: Int, at end: PopTrial.ListEnd) {
            self.identity = identity
            self.end = end
        }
    }

    /// See ``SessionState/identity``.
    private var identities: [Int] = []
    /// The users for whom the proxy has tried a transaction of its own.
    private var tried: Set<Int> = []
    /// Whether a user may put a job back at an end of a list; false while that is being tried.
    public var pushRights: [PushRight: Bool] = [:]
    /// With more users, the one that has been trusted longest starts again.
    private static let identitiesMax = 64
    /// Whether the pool's links can carry the transactions of several clients at all.
    private let isPossible: Bool
    /// Whether the server has ended a transaction of the proxy's own user with DISCARD.
    public var discards = false

    public init(isPossible: Bool) { self.isPossible = isPossible }

    /// Returns whether the transactions of a user may use shared links.
    public func includes(_ identity: Int) -> Bool { identities.contains(identity) }

    /// Notes that the server has run a transaction of a user.
    public func transactionRan(as identity: Int) {
        guard isPossible, !includes(identity) else { return }
        if identities.count == Self.identitiesMax {
            let oldest: Int = identities.removeFirst()
            pushRights = pushRights.filter { $0.key.identity != oldest }
        }
        identities.append(identity)
    }

    /// Returns true if the proxy should try a transaction as this user. A refusal shows in the server's ACL LOG, so it tries only once.
    public func beginsTrial(as identity: Int) -> Bool { isPossible && tried.count < Self.identitiesMax && tried.insert(identity).inserted }

    /// Trusts nobody, because the server is another one, or may have changed its rules.
    public func forget() { (identities, tried, pushRights, discards) = ([], [], [:], false) }
}
