import Bytes
import Forwarding
import RESP

/// Finds the keys of requests where the table alone tells their positions.
public enum RequestKeys {
    /// Calls `body` with each key and the row of its command. Returns false as soon as `body` does, or a command has no such keys.
    /// It allocates nothing.
    @inline(__always) static func forEach(
        in bytes: Span<UInt8>, _ run: RequestRun, _ unit: RunPlan.Unit, _ commands: CommandRoutes, _ body: (Span<UInt8>, Int) -> Bool
    ) -> Bool {
        let isTransaction = if case .transaction = unit { true } else { false }
        var offset = 0
        for request in run.requests {
            let (rest, frame) = (bytes.extracting(offset..<bytes.count), request.frame)
            offset &+= frame.byteCount
            if isTransaction, request.kind == .multi || request.kind == .exec { continue }
            guard let row = request.row else { return false }
            if commands.hasOneKey(at: row, argumentCount: frame.argumentCount) {
                guard body(rest.extracting(frame.second), row) else { return false }
                continue
            }
            let positions = unit == .script ? declaredPositions(rest, frame) : fixedPositions(commands.route(at: row), frame)
            guard let positions, forEach(at: positions, in: rest, row, body) else { return false }
        }
        return true
    }

    /// Returns the places of all keys of a request that may be incomplete; nil unless all of them are in `bytes`.
    public static func leading(in bytes: Span<UInt8>, _ request: Request, _ commands: CommandRoutes) -> [Range<Int>]? {
        guard let row = request.row, !request.frame.second.isEmpty else { return nil }
        if commands.hasOneKey(at: row, argumentCount: request.frame.argumentCount) { return [request.frame.second] }
        if ASCII.equalsIgnoringCase(bytes.extracting(request.frame.name), "PUBLISH") { return [] }
        var (reader, arguments) = (ReplyReader(), [Range<Int>]())
        _ = reader.next(in: bytes)
        while arguments.count < leadingMax, let argument = reader.nextBulkString(in: bytes) { arguments.append(argument) }
        if request.kind.callsScript, arguments.count > 2, bytes.extracting(arguments[2]).spells("0") { return [] }
        let found = request.kind.callsScript ? declaredPositions(bytes, request.frame) : fixedPositions(commands.route(at: row), request.frame)
        guard let found else { return nil }
        let positions = stride(from: found.first, through: found.last, by: found.step)
        return positions.allSatisfy(arguments.indices.contains) ? positions.map { arguments[$0] } : nil
    }

    private static let leadingMax = 1024

    private typealias Positions = (first: Int, last: Int, step: Int)

    private static func fixedPositions(_ command: (route: CommandRoute, traits: CommandTraits), _ frame: RequestFrame) -> Positions? {
        switch command.route {
        case .keys, .split: break
        default: return nil
        }
        let traits = command.traits
        guard traits.firstKey > 0, !traits.flags.contains(.movableKeys), traits.accepts(argumentCount: frame.argumentCount) else { return nil }
        let last = traits.lastKey < 0 ? frame.argumentCount + traits.lastKey : traits.lastKey
        return traits.firstKey <= last && last < frame.argumentCount ? (traits.firstKey, last, max(1, traits.keyStep)) : nil
    }

    /// The third argument of a script's call tells how many keys follow it.
    private static func declaredPositions(_ request: Span<UInt8>, _ frame: RequestFrame) -> Positions? {
        var reader = ReplyReader()
        for _ in 0..<3 { _ = reader.next(in: request) }
        guard frame.argumentCount > 3, case .bulkString(let digits)? = reader.next(in: request),
            let count = Decimal.parse(request.extracting(digits)), count > 0, count <= frame.argumentCount - 3
        else { return nil }
        return (3, 2 + Int(count), 1)
    }

    private static func forEach(at positions: Positions, in request: Span<UInt8>, _ row: Int, _ body: (Span<UInt8>, Int) -> Bool) -> Bool {
        var reader = ReplyReader()
        _ = reader.next(in: request)
        for position in 0...positions.last {
            guard case .bulkString(let argument)? = reader.next(in: request) else { return false }
            guard position >= positions.first, (position - positions.first) % positions.step == 0 else { continue }
            guard body(request.extracting(argument), row) else { return false }
        }
        return true
    }
}
