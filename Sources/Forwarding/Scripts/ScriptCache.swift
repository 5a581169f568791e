import Bytes
import RESP

/// How a request changes the server's scripts.
public enum ScriptEvent: Equatable, Sendable {
    /// The server now has this script, by SCRIPT LOAD.
    case loaded([UInt8])
    /// The same by EVAL. Newer servers keep only the last few hundred of these.
    case evaluated([UInt8])
    /// The server no longer has any scripts.
    case flushed

    /// Returns nil for all other requests, including those that name a script only by its digest.
    public init?(_ kind: CommandKind, _ request: Span<UInt8>) {
        switch kind {
        case .eval:
            guard let body = Self.argument(1, of: request) else { return nil }
            self = .evaluated(body)
        case .scriptLoad:
            guard let body = Self.argument(2, of: request) else { return nil }
            self = .loaded(body)
        case .scriptFlush:
            // The server refuses any other option.
            let options = RequestArguments.all(of: request).dropFirst(2)
            guard options.count <= 1, options.allSatisfy({ CommandWord.equals($0, "SYNC") || CommandWord.equals($0, "ASYNC") }) else { return nil }
            self = .flushed
        default: return nil
        }
    }

    /// The script that the server now has; nil after a flush.
    public var script: [UInt8]? {
        switch self {
        case .loaded(let script), .evaluated(let script): script
        case .flushed: nil
        }
    }

    /// Returns the same event about another form of its script.
    public func replacingScript(by script: [UInt8]) -> ScriptEvent {
        switch self {
        case .loaded: .loaded(script)
        case .evaluated: .evaluated(script)
        case .flushed: .flushed
        }
    }

    private static func argument(_ index: Int, of request: Span<UInt8>) -> [UInt8]? {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count > index else { return nil }
        for _ in 0..<index {
            guard case .bulkString? = reader.next(in: request) else { return nil }
        }
        guard case .bulkString(let range)? = reader.next(in: request) else { return nil }
        return [UInt8](request.extracting(range))
    }
}

/// The scripts that were used last, within a bound.
///
/// There are two halves of equal size. Used scripts move to the young half; when that is full, it replaces the old one. So
/// scripts in use stay, and those generated for a single call are dropped without a search. Source:
/// https://redis.io/docs/latest/commands/evalsha/
public struct ScriptCache: Sendable {
    private let bytesMax: Int
    private var young: Set<[UInt8]> = []
    private var old: Set<[UInt8]> = []
    private var youngBytes = 0
    /// Approximate overhead per script, in bytes.
    private static let entryBytes = 64

    /// - Parameter bytesMax: for all scripts together; 0 to keep none.
    public init(bytesMax: Int) { self.bytesMax = bytesMax }

    public var isEmpty: Bool { young.isEmpty && old.isEmpty }
    public var scripts: [[UInt8]] { Array(young) + Array(old) }

    func contains(_ script: [UInt8]) -> Bool { young.contains(script) || old.contains(script) }

    /// Adds a script. Returns whether it is new.
    public mutating func insert(_ script: [UInt8]) -> Bool {
        if young.contains(script) { return false }
        guard script.count + Self.entryBytes <= bytesMax / 2 else { return false }
        let isNew = old.remove(script) == nil
        if youngBytes + script.count + Self.entryBytes > bytesMax / 2 {
            old = young
            young = []
            youngBytes = 0
        }
        young.insert(script)
        youngBytes += script.count + Self.entryBytes
        return isNew
    }

    public mutating func removeAll() { self = ScriptCache(bytesMax: bytesMax) }
}
