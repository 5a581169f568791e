/// Decides how many worker loops let one of them serve their busy clients, so that each write to Redis carries more commands. Pure.
///
///     size 1:  0 │ 1 │ 2 │ 3        size 2:  0 ◀ 1 │ 2 ◀ 3        size 4:  0 ◀ 1 2 3
///
/// While the machine has a core to spare, a loop is filled only in part, so that latency stays low. Without one, a further loop would take its
/// time from Redis or the clients, so a loop is filled almost wholly. Loads are in percent of one core.
public struct LoopGroups: Sendable {
    /// Below this load of all loops together, requests arrive one by one wherever they are served.
    private static let loadMin = 10
    /// A loop that works this much is what limits its clients.
    private static let saturated = 95
    /// The load of several loops that one can still carry, because it does the same work more cheaply.
    private static let carriedMax = 120
    /// Groups last through this many looks without load.
    private static let quietLooksMax = 20
    /// After groups were too large, so many looks pass before they grow again: twice as many each time that it soon happens again.
    private static let pauses = 10...320

    /// Loops in a group, a power of two. The last group may have fewer.
    public private(set) var size = 1
    /// The latest load of each loop.
    public var loads: [Int]
    private var quietLooks = 0
    private var overloadedLooks = 0
    private var looksSinceOverload = 2 * pauses.upperBound
    private var pause = pauses.lowerBound

    public init(loopCount: Int) { loads = Array(repeating: 0, count: loopCount) }

    /// Returns the loop that serves the busy clients of `loop`.
    public static func host(of loop: Int, size: Int) -> Int { loop - loop % size }

    /// Looks at the loads, and adapts ``size``. Call it ten times a second.
    ///
    /// - Parameter fill: the load up to which a loop is filled while there is a core to spare; 0 for no groups.
    public mutating func look(fill: Int, hasSpareCore: Bool) {
        looksSinceOverload &+= 1
        quietLooks = loads.reduce(0, +) < Self.loadMin ? quietLooks &+ 1 : 0
        guard fill > 0, quietLooks <= Self.quietLooksMax else {
            size = 1
            return
        }
        let limit = hasSpareCore ? fill : Self.carriedMax
        let isSaturated = stride(from: 0, to: loads.count, by: size).contains { loads[$0] >= Self.saturated }
        overloadedLooks = size > 1 && (isSaturated || largestLoad(size) > limit) ? overloadedLooks + 1 : 0
        // How much a full loop has left undone is unknown, so all loops get their clients back.
        if overloadedLooks > 1 {
            pause = looksSinceOverload < pause + Self.pauses.upperBound ? min(2 * pause, Self.pauses.upperBound) : Self.pauses.lowerBound
            (size, looksSinceOverload) = (1, 0)
        } else if quietLooks == 0, !isSaturated, looksSinceOverload >= pause {
            while size < loads.count, largestLoad(2 * size) <= limit { size *= 2 }
        }
    }

    /// Returns the load of the busiest group of `size` loops.
    private func largestLoad(_ size: Int) -> Int {
        stride(from: 0, to: loads.count, by: size).reduce(0) { max($0, loads[$1...].prefix(size).reduce(0, +)) }
    }
}
