/// Counts commands and error replies by kind, for one pool on one loop. Only that loop uses it, so counting is a plain addition.
public final class CommandTally {
    /// Commands by kind, followed by errors by kind.
    private let counts: UnsafeMutablePointer<Int>
    private static let kindCount = 64

    public init() {
        counts = .allocate(capacity: 2 * Self.kindCount)
        counts.initialize(repeating: 0, count: 2 * Self.kindCount)
    }

    deinit { counts.deallocate() }

    /// Counts `count` requests that were sent over a shared link, `reads` of which only read.
    @inline(__always) public func sentRun(_ count: Int, reads: Int) {
        counts[Int(CommandKind.read.rawValue)] &+= reads
        counts[Int(CommandKind.plain.rawValue)] &+= count &- reads
    }

    @inline(__always) public func count(_ kind: CommandKind) { counts[Int(kind.rawValue) & (Self.kindCount - 1)] &+= 1 }

    /// Corrects the kind of a request that ``sentRun(_:reads:)`` has counted as a write.
    public func recountWrite(as kind: CommandKind) {
        counts[Int(CommandKind.plain.rawValue)] &-= 1
        count(kind)
    }

    /// Counts an error reply to a command of `kind`; ``CommandKind/unknown`` if that is not known.
    public func countError(_ kind: CommandKind) { counts[Self.kindCount + Int(kind.rawValue) & (2 * Self.kindCount - 1)] &+= 1 }

    /// The commands that block until they can take something, such as BLPOP.
    public var blockingPops: Int { counts[Int(CommandKind.blocking.rawValue)] + counts[Int(CommandKind.blocksWhenTold.rawValue)] }

    /// The commands by class, in the order of ``CommandClass/allCases``.
    public var byClass: [Int] { sums(from: 0) }
    /// The errors by class, in the same order.
    public var errorsByClass: [Int] { sums(from: Self.kindCount) }

    private func sums(from start: Int) -> [Int] {
        var sums = [Int](repeating: 0, count: CommandClass.allCases.count)
        for kind in CommandKind.allCases { sums[kind.commandClass.rawValue] += counts[start + Int(kind.rawValue)] }
        return sums
    }
}

/// The classes of commands in metrics.
public enum CommandClass: Int, CaseIterable, Sendable {
    case blocking, connection, other, pubsub, read, script, transaction, write
}

extension CommandKind {
    public var commandClass: CommandClass {
        switch self {
        case .read, .scan, .information, .readBlocksWhenTold: .read
        case .plain, .blocksWhenTold, .mayAnswerTwice: .write
        case .blocking, .waitsForReplicas: .blocking
        case .multi, .exec, .discard, .watch, .unwatch: .transaction
        case .subscribe, .unsubscribe, .psubscribe, .punsubscribe, .ssubscribe, .sunsubscribe, .sentinelHello: .pubsub
        case .eval, .scriptLoad, .scriptFlush: .script
        case .select, .hello, .auth, .quit, .reset, .clientSetName, .clientGetName, .clientSetInfo, .clientID, .clientReply, .clientTracking,
            .clientNoEvict, .clientNoTouch, .clientPause, .clientUnpause:
            .connection
        case .alone, .slow, .clusterQuestion, .reconfigures, .spending, .changesRole, .namesClient, .endless, .monitor, .stays, .scriptDebug,
            .unknown, .disguised,
            .crossProtocol:
            .other
        }
    }
}
