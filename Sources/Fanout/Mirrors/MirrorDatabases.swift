import Bytes

/// Which databases a mirror has. If it refused a SELECT, the commands behind that would run in another database. So the first one for each
/// is sent alone, and all copies wait for its reply.
public struct MirrorDatabases<Copy> {
    public enum Step {
        case send(Copy)
        case drop(Copy)
        /// Send this SELECT, and nothing more before ``answered(isAccepted:now:)``.
        case ask(database: Int)
    }

    /// How long a refusal is believed, in milliseconds.
    private static var refusalMilliseconds: Int { 5000 }

    private var accepted: Set<Int> = [0]
    private var refusedUntil: [Int: Int] = [:]
    private var waiting = FirstInFirstOut<(copy: Copy, database: Int, byteCount: Int)>()
    public private(set) var waitingBytes = 0
    public private(set) var isAsking = false

    public var waitingCount: Int { waiting.count }

    public init() {}

    /// The copy whose turn is next.
    public var first: Copy? { waiting.first?.copy }

    public mutating func add(_ copy: Copy, database: Int, byteCount: Int) {
        waiting.append((copy, database, byteCount))
        waitingBytes += byteCount
    }

    /// Returns what to do next; nil for nothing.
    public mutating func next(now: Int) -> Step? {
        guard !isAsking, let (copy, database, byteCount) = waiting.first else { return nil }
        guard accepted.contains(database) || refusedUntil[database].map({ now < $0 }) == true else {
            isAsking = true
            return .ask(database: database)
        }
        waiting.dropFirst()
        waitingBytes -= byteCount
        return accepted.contains(database) ? .send(copy) : .drop(copy)
    }

    public mutating func answered(isAccepted: Bool, now: Int) {
        guard exchange(&isAsking, with: false), let database = waiting.first?.database else { return }
        if isAccepted { accepted.insert(database) } else { refusedUntil[database] = now + Self.refusalMilliseconds }
    }

    /// Notes that the next link may lead to another server.
    public mutating func linkWasLost() { (accepted, refusedUntil, isAsking) = ([0], [:], false) }

    /// Gives up, and returns what has waited.
    public mutating func removeAll() -> [Copy] { exchange(&self, with: MirrorDatabases()).waiting.all.map(\.copy) }
}
