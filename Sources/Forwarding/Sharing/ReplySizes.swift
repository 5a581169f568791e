/// The sizes of one client's recent replies, and so how many commands it may have in flight. Redis produces the replies to all of them at
/// once, whether the client reads or not.
///
/// Every idle client has one, so it takes four bytes.
public struct ReplySizes: Sendable {
    /// The replies that a client may await where they hold up no client with small ones, in bytes.
    public static let apartBytesMax = 8 << 20
    /// Commands in flight that are allowed however large the replies are.
    static let windowMin = 4
    /// The average size up to which replies do not limit the window.
    private static let usualKilobytes = 4
    /// Above these, the older replies count half.
    private static let countMax = 128
    private static let kilobytesMax = 32 << 10

    private var kilobytes: UInt16 = 0
    private var count: UInt16 = 0

    /// - Parameter areKnown: whether the replies count as small from the start.
    public init(areKnown: Bool = false) { if areKnown { count = UInt16(NewcomerWindow.usualMax) } }

    public var isEmpty: Bool { count == 0 }
    /// Whether enough replies have come to estimate those to a long pipeline.
    public var areKnown: Bool { Int(count) >= NewcomerWindow.usualMax }

    /// Notes `bytes` of replies, in which `completed` replies end.
    @inline(__always) public mutating func add(bytes: Int, completed: Int) {
        var size = Int(kilobytes) &+ bytes >> 10
        var replies = Int(count) &+ completed
        while replies > Self.countMax || size > Self.kilobytesMax {
            size >>= 1
            replies = (replies &+ 1) >> 1
        }
        kilobytes = UInt16(truncatingIfNeeded: size)
        count = UInt16(truncatingIfNeeded: replies)
    }

    /// Returns how many replies fit into `bytesMax`; `Int.max` while they are of usual size.
    @inline(__always) public func window(bytesMax: @autoclosure () -> Int) -> Int {
        guard Int(kilobytes) > Int(count) &* Self.usualKilobytes else { return .max }
        return max(Self.windowMin, (bytesMax() >> 10) * Int(count) / Int(kilobytes))
    }
}
