import Bytes
import RESP

/// SCAN over all masters, one after another. A cursor tells the master and its own cursor: `cursor × masters + master`.
///
/// The master's number is its place in ``ClusterMap/scanOrder``. The mark of the cursor tells whether that is still the same.
/// Source: https://redis.io/docs/latest/commands/scan/
struct ClusterScan {
    let master: Int
    /// The request with the master's own cursor.
    let request: [UInt8]

    /// Returns nil if `request` has no readable cursor.
    init?(_ request: Span<UInt8>, masterCount: Int) {
        var arguments = RequestArguments.all(of: request)
        guard masterCount > 0, arguments.count > 1, let cursor = Decimal.parseIndex(arguments[1]) else { return nil }
        master = cursor % masterCount
        arguments[1] = Array("\(cursor / masterCount)".utf8)
        self.request = CommandWriter.encode(arguments)
    }

    static func isLastPage(_ reply: [UInt8]) -> Bool { reply.starts(with: "*2\r\n$1\r\n0\r\n".utf8) }

    /// Returns a master's reply with the cursor for all masters.
    static func marked(_ reply: [UInt8], master: Int, of count: Int) -> [UInt8] {
        var reader = ReplyReader()
        guard case .array(2)? = reader.next(in: reply.span), case .bulkString(let place)? = reader.next(in: reply.span),
            let cursor = Decimal.parse(reply.span.extracting(place)), cursor >= 0, cursor < Int64.max / Int64(max(1, count))
        else { return reply }
        let isLast = cursor == 0 && master + 1 >= count
        let next = cursor > 0 ? Int(cursor) * count + master : isLast ? 0 : master + 1
        let text = Array("\(next)".utf8)
        return Array("*2\r\n$\(text.count)\r\n".utf8) + text + reply[place.upperBound...]
    }
}
