/// Whether Redis serves clients without a password, as last observed on a link without one.
///
/// Such clients act as Redis's default user, which can get a password or be disabled at any time (`CONFIG SET requirepass`, `ACL
/// SETUSER default`). Redis then keeps serving existing connections, and refuses new ones. So a client that connects afterwards
/// must not be served over an older link.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl/
public struct DefaultUserAccess: Sendable {
    public enum Verdict: Sendable { case served, refused, unknown }

    /// How long an observation is valid for new clients, and so how late a change may be noticed; in milliseconds.
    public static let freshMilliseconds = 1000

    /// Age at which an observation is renewed while clients keep connecting, so that none has to wait for it; in milliseconds.
    static let refreshMilliseconds = 600
    /// How long after the last new client that continues, in milliseconds.
    static let attentionMilliseconds = 2000

    private var last: (isServed: Bool, at: Int)?
    private var lastAskedAt = Int.min
    private var newcomerAt: Int?
    /// Whether a client has connected since the last ``forget(now:)``.
    private var isAwaited = false
    /// When access was last really observed, if ``extendObservation(now:)`` has extended the observation.
    private var seenAt: Int?
    /// The longest extension, in milliseconds. Short if clients were served, as that would be the more harmful error.
    static let servedUnseenMax = 5000
    static let refusedUnseenMax = 60_000
    /// Links opened up to then no longer count as observations.
    private var forgottenAt = Int.min

    public init() {}

    /// Notes whether Redis served a link that was opened at `at`, in monotonic milliseconds.
    ///
    /// - Parameter answeredAt: when the answer came. Its age counts from then, or the answers of a slow server would all be too old.
    public mutating func saw(served: Bool, at: Int, answeredAt: Int? = nil) {
        guard at > forgottenAt, at >= lastAskedAt else { return }
        lastAskedAt = at
        last = (served, answeredAt ?? at)
        seenAt = nil
    }

    /// Whether any client has ever connected for which this matters.
    public var hasHadNewcomers: Bool { newcomerAt != nil }

    /// Whether the last observed link was refused, however long ago.
    public var wasRefused: Bool { last?.isServed == false }

    /// Returns what is known at `now`.
    public func verdict(now: Int) -> Verdict {
        guard let last, now - last.at < Self.freshMilliseconds else { return .unknown }
        return last.isServed ? .served : .refused
    }

    /// Extends the last observation, within limits, because a new one was not possible.
    public mutating func extendObservation(now: Int) {
        guard let last, now - (seenAt ?? last.at) < (last.isServed ? Self.servedUnseenMax : Self.refusedUnseenMax) else { return }
        seenAt = seenAt ?? last.at
        self.last = (last.isServed, now)
    }

    public mutating func noteNewcomer(at now: Int) { (newcomerAt, isAwaited) = (now, true) }

    /// Returns whether a new observation is due, for the next clients.
    public func isDue(now: Int) -> Bool {
        guard let newcomerAt, now - newcomerAt < Self.attentionMilliseconds else { return false }
        // After ``forget(now:)``, it is due once a client has connected.
        return last.map { now - $0.at >= Self.refreshMilliseconds } ?? isAwaited
    }

    /// Forgets all observations, because the server was changed or replaced at `now`. Links opened up to then no longer count.
    public mutating func forget(now: Int) { (last, seenAt, forgottenAt, isAwaited) = (nil, nil, now, false) }
}
