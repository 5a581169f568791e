import Bytes
import RESP

/// The keys that one request may use: perhaps too many, but never too few. It allocates nothing.
public struct KeyReach {
    public let name: Range<Int>
    public let mayWrite: Bool
    public let isScript: Bool
    private let traits: CommandTraits
    private let argumentCount: Int
    /// Stands behind the name.
    private let arguments: ReplyReader

    /// Reads the request that `bytes` begin with, which may be incomplete. Returns nil if too little of it is there to tell the command.
    public init?(_ bytes: Span<UInt8>, _ table: CommandTable) {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: bytes), let name = reader.nextBulkString(in: bytes) else { return nil }
        self.name = name
        argumentCount = count
        arguments = reader
        guard let second = count > 1 ? reader.nextBulkString(in: bytes) : 0..<0 else { return nil }
        let word = bytes.extracting(name)
        let row = table.place(of: word, second: bytes.extracting(second))
        traits = row.map { table[$0] } ?? .unknown
        isScript = ASCII.beginsIgnoringCase(word, with: "EVAL") || ASCII.beginsIgnoringCase(word, with: "FCALL")
        // A call without a script only asks a node whether it serves the keys.
        mayWrite = row == nil || traits.flags.contains(.write) || isScript && !traits.isReadOnly && !second.isEmpty
    }

    /// Whether the reply depends on keys, as that to PING does not.
    var readsData: Bool { traits.isReadOnly }

    /// Calls `body` with each key. Returns false if the request may use other keys as well.
    ///
    /// - Parameter scriptsDeclareKeys: whether a script that is called with keys uses no others.
    @inline(__always) public func forEachKey(in bytes: Span<UInt8>, scriptsDeclareKeys: Bool, _ body: (Span<UInt8>) -> Void) -> Bool {
        guard !isScript || scriptsDeclareKeys, let positions = isScript ? declaredPositions(bytes) : positions(bytes) else { return false }
        var reader = arguments
        for position in stride(from: 1, through: min(positions.last, argumentCount - 1), by: 1) {
            guard let argument = reader.nextBulkString(in: bytes) else { return false }
            guard position >= positions.first, (position - positions.first).isMultiple(of: positions.step) else { continue }
            body(bytes.extracting(argument))
        }
        return true
    }

    private typealias Positions = (first: Int, last: Int, step: Int)

    private func positions(_ bytes: Span<UInt8>) -> Positions? {
        // Patterns and search indexes stand for other keys.
        let word = bytes.extracting(name)
        if ASCII.equalsIgnoringCase(word, "SORT_RO") || ASCII.beginsIgnoringCase(word, with: "FT.") { return nil }
        // Taking every argument for a key is cheaper than following the command's syntax.
        if traits.flags.contains(.movableKeys) { return (1, argumentCount - 1, 1) }
        guard traits.firstKey > 0 else { return nil }
        return (traits.firstKey, traits.lastKey < 0 ? argumentCount + traits.lastKey : traits.lastKey, max(1, traits.keyStep))
    }

    private func declaredPositions(_ bytes: Span<UInt8>) -> Positions? {
        var reader = arguments
        guard reader.nextBulkString(in: bytes) != nil, let digits = reader.nextBulkString(in: bytes),
            let count = Decimal.parse(bytes.extracting(digits)), count > 0, count < argumentCount
        else { return nil }
        return (3, 2 + Int(count), 1)
    }
}
