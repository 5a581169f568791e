import Bytes
import RESP

/// Adjusts the timeout of a blocking command that is sent again.
///
/// | command | position of the timeout |
/// |---|---|
/// | BLPOP, BRPOP, BZPOPMIN, BZPOPMAX, BLMOVE, BRPOPLPUSH | last, in seconds |
/// | BLMPOP, BZMPOP | first, in seconds |
/// | BZMOVE, BLMOVEM | fourth and fifth, in seconds |
/// | XREAD, XREADGROUP | after BLOCK, in milliseconds |
///
/// Source: https://redis.io/docs/latest/commands/?group=list and the pages of each.
public enum BlockingRequest {
    /// The shortest timeout. 0 would mean none, and older servers round 0.001 s down to that.
    private static let millisecondsMin: Int = 2

    private static let timeStandsLast: [StaticString] = ["BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX", "BLMOVE", "BRPOPLPUSH"]
    private static let timePositions: [(name: StaticString, position: Int)] = [("BLMPOP", 1), ("BZMPOP", 1), ("BZMOVE", 4), ("BLMOVEM", 5)]

    /// The argument that has a command's timeout.
    struct Timeout {
        /// With its length and its line end.
        let argument: Range<Int>
        let text: Range<Int>
        let isInSeconds: Bool
    }

    /// Returns nil unless the whole `request` is one of these commands, and has a timeout.
    static func timeout(in request: Span<UInt8>) -> Timeout? {
        var reader: ReplyReader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count > 2, let place = reader.nextBulkString(in: request) else { return nil }
        let name: Span<UInt8> = request.extracting(place)
        if ASCII.equalsIgnoringCase(name, "XREAD") || ASCII.equalsIgnoringCase(name, "XREADGROUP") { return blockOption(in: request, &reader) }
        let isLast: Bool = timeStandsLast.contains { ASCII.equalsIgnoringCase(name, $0) }
        guard let position = isLast ? count - 1 : timePositions.first(where: { ASCII.equalsIgnoringCase(name, $0.name) })?.position else {
            return nil
        }
        for _ in 1..<position { _ = reader.nextBulkString(in: request) }
        return nextArgument(in: request, &reader, isInSeconds: true)
    }

    private static func nextArgument(in request: Span<UInt8>, _ reader: inout ReplyReader, isInSeconds: Bool) -> Timeout? {
        let start: Int = reader.offset
        return reader.nextBulkString(in: request).map { Timeout(argument: start..<reader.offset, text: $0, isInSeconds: isInSeconds) }
    }

    /// Returns the value of the last BLOCK among the options. A group, a consumer or a key may have that name too.
    private static func blockOption(in request: Span<UInt8>, _ reader: inout ReplyReader) -> Timeout? {
        var found: Timeout?
        while let word = reader.nextBulkString(in: request), !CommandWord.equals(request.extracting(word), "STREAMS") {
            if CommandWord.equals(request.extracting(word), "BLOCK") {
                found = nextArgument(in: request, &reader, isInSeconds: false)
            } else if CommandWord.equals(request.extracting(word), "GROUP") {
                for _ in 0..<2 { _ = reader.nextBulkString(in: request) }
            }
        }
        return found
    }

    /// Returns `request` with the rest of its timeout after `elapsed` milliseconds. Returns it unchanged if it does not block,
    /// has no timeout, or has an unreadable one.
    public static func resumed(_ request: [UInt8], elapsedMilliseconds elapsed: Int) -> [UInt8] {
        guard let timeout = timeout(in: request.span) else { return request }
        let written: [UInt8] = Array(request[timeout.text])
        let text: String
        if timeout.isInSeconds {
            guard let seconds = Double(String(decoding: written, as: UTF8.self)), seconds > 0, seconds < 1e15 else { return request }
            let left: Int = max(millisecondsMin, Int(seconds * 1000) - elapsed)
            text = "\(left / 1000).\(String(left % 1000 + 1000).dropFirst())"
        } else {
            guard let milliseconds = Decimal.parseIndex(written), milliseconds > 0 else { return request }
            text = String(max(millisecondsMin, milliseconds - elapsed))
        }
        var resumed: [UInt8] = request
        resumed.replaceSubrange(timeout.argument, with: "$\(text.utf8.count)\r\n\(text)\r\n".utf8)
        return resumed
    }
}

extension CommandKinds {
    /// Returns a whole request as it is sent again: one that blocks has what is left of its timeout.
    public func resumed(_ request: [UInt8], after milliseconds: Int) -> [UInt8] {
        milliseconds > 0 && blocks(request.span) ? BlockingRequest.resumed(request, elapsedMilliseconds: milliseconds) : request
    }
}
