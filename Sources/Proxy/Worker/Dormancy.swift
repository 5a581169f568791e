/// Decides when a worker loop without clients gives up its links and its timer. Pure: it receives the time.
///
///     dormant ──a client comes, or the loop before it has one──▶ waking ──the control loop has answered──▶ awake
///        ▲                                                                                                   │
///        └──────────────────────────no client has been expected for a while, and all links are closed────────┘
///
/// The first loop never rests. It accepts the connections, and its links show whether Redis takes the password.
struct Dormancy {
    private enum State { case dormant, waking, awake }

    private static let rousingMilliseconds: Int = 1000

    private let idleMilliseconds: Int
    private var state: State
    private var expectedAt: Int = 0
    private var rousedAt: Int = .min / 2

    /// - Parameter idleMilliseconds: `redis.idle_link_timeout`.
    init(isFirstLoop: Bool, idleMilliseconds: Int) {
        self.idleMilliseconds = isFirstLoop ? .max : max(idleMilliseconds, 3 * Self.rousingMilliseconds)
        state = isFirstLoop ? .awake : .dormant
    }

    var isAwake: Bool { state == .awake }

    /// Returns whether the loop begins to wake.
    mutating func clientExpected(now: Int) -> Bool {
        expectedAt = now
        guard state == .dormant else { return false }
        state = .waking
        return true
    }

    mutating func controlAnswered() { state = .awake }

    /// Returns whether a loop with clients tells the next loop now to expect one.
    mutating func rousesNextLoop(now: Int) -> Bool {
        guard now - rousedAt >= Self.rousingMilliseconds else { return false }
        rousedAt = now
        return true
    }

    func isUnneeded(now: Int) -> Bool { state == .awake && now - expectedAt > idleMilliseconds }

    mutating func linksReleased() { state = .dormant }
}
