import Bytes
import RESP

/// Finds the keys of whole requests without allocating, where the table alone tells their positions.
enum RequestKeys {
    /// Calls `body` with each key and the row of its command. Returns false as soon as `body` does, or a command has no such keys.
    static func forEach(in requests: Span<UInt8>, _ unit: Plan.Unit, _ commands: CommandRoutes, _ body: (Span<UInt8>, Int) -> Bool) -> Bool {
        let (table, count) = (commands.table, unit.count)
        var offset = 0
        for index in 0..<count {
            let rest = requests.extracting(offset..<requests.count)
            let isLast = index == count - 1
            // Its first and last command are MULTI and EXEC.
            let isFrame = (index == 0 || isLast) && unit == .transaction(count)
            if isFrame, isLast { break }
            guard let frame = isLast ? RequestScanner.onlyRequest(rest) : RequestScanner.wholeRequest(rest, limits: .checkedBefore) else {
                return false
            }
            offset &+= frame.byteCount
            if isFrame { continue }
            let second = rest.extracting(frame.second)
            guard let row = table.place(of: rest.extracting(frame.name), second: second) else { return false }
            if commands.hasOneKey(at: row, argumentCount: frame.argumentCount) {
                guard body(second, row) else { return false }
                continue
            }
            let positions = unit == .script ? declaredPositions(rest, frame) : fixedPositions(commands.route(at: row), frame)
            guard let positions, forEach(at: positions, in: rest, row, body) else { return false }
        }
        return true
    }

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
