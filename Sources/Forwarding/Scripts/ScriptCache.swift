import Bytes
import RESP

/// How a request changes the server's scripts.
public enum ScriptEvent: Equatable, Sendable {
    /// The server now has this script.
    case loaded([UInt8])
    /// The server no longer has any scripts.
    case flushed

    /// Returns nil for all other requests, including those that name a script only by its digest.
    public init?(_ kind: CommandKind, _ request: Span<UInt8>) {
        switch kind {
        case .eval:
            guard let body = Self.argument(1, of: request) else { return nil }
            self = .loaded(body)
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

    private static func argument(_ index: Int, of request: Span<UInt8>) -> [UInt8]? {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count > index else { return nil }
        for place in 0...index {
            guard case .bulkString(let range)? = reader.next(in: request) else { return nil }
            if place == index {
                return [UInt8](request.extracting(range))
            }
        }
        return nil
    }
}

/// The scripts that clients sent to a master, to be loaded into the next one. Otherwise EVALSHA would fail there, because a new
/// master has none of them. Functions are replicated, so they need no such care.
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

    public mutating func removeAll() {
        young = []
        old = []
        youngBytes = 0
    }

    /// The requests that load all scripts.
    public var requests: [UInt8] {
        var output: [UInt8] = []
        for script in scripts { CommandWriter.append([Array("SCRIPT".utf8), Array("LOAD".utf8), script], to: &output) }
        return output
    }
}
