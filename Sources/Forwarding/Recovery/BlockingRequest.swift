import Bytes
import RESP

/// Adjusts the timeout of a blocking command that is sent again.
///
/// | command | position of the timeout |
/// |---|---|
/// | BLPOP, BRPOP, BZPOPMIN, BZPOPMAX, BLMOVE, BRPOPLPUSH | last, in seconds |
/// | BLMPOP, BZMPOP | first, in seconds |
/// | XREAD, XREADGROUP | after BLOCK, in milliseconds |
///
/// Source: https://redis.io/docs/latest/commands/?group=list and the pages of each.
public enum BlockingRequest {
    /// The shortest remaining timeout: 0 would mean none.
    private static let millisecondsMin = 1

    private static let timeStandsLast: [StaticString] = ["BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX", "BLMOVE", "BRPOPLPUSH"]
    private static let timeStandsFirst: [StaticString] = ["BLMPOP", "BZMPOP"]

    /// Returns the position of the last BLOCK among the options. A group, a consumer or a key may have that name too.
    private static func blockOption(in arguments: [[UInt8]]) -> Int? {
        var found: Int?
        var position = 1
        while position < arguments.count, !CommandWord.equals(arguments[position], "STREAMS") {
            if CommandWord.equals(arguments[position], "BLOCK") { found = position }
            position += CommandWord.equals(arguments[position], "GROUP") ? 3 : 1
        }
        return found
    }

    /// Returns `request` with the rest of its timeout after `elapsed` milliseconds. Returns it unchanged if it does not block,
    /// has no timeout, or has an unreadable one.
    public static func resumed(_ request: [UInt8], elapsedMilliseconds elapsed: Int) -> [UInt8] {
        var arguments = RequestArguments.all(of: request.span)
        guard let name = arguments.first, arguments.count > 2 else { return request }
        if ASCII.equalsIgnoringCase(name, "XREAD") || ASCII.equalsIgnoringCase(name, "XREADGROUP") {
            guard let word = blockOption(in: arguments), word + 1 < arguments.count,
                let milliseconds = Decimal.parseIndex(arguments[word + 1]), milliseconds > 0
            else { return request }
            arguments[word + 1] = Array("\(max(millisecondsMin, milliseconds - elapsed))".utf8)
        } else {
            let isFirst = timeStandsFirst.contains { ASCII.equalsIgnoringCase(name, $0) }
            guard isFirst || timeStandsLast.contains(where: { ASCII.equalsIgnoringCase(name, $0) }) else { return request }
            let place = isFirst ? 1 : arguments.count - 1
            guard let seconds = Double(String(decoding: arguments[place], as: UTF8.self)), seconds > 0, seconds < 1e15 else { return request }
            let left = max(millisecondsMin, Int(seconds * 1000) - elapsed)
            arguments[place] = Array("\(left / 1000).\(String(left % 1000 + 1000).dropFirst())".utf8)
        }
        return CommandWriter.encode(arguments)
    }
}

extension CommandKinds {
    /// Returns a whole request as it is sent again: one that blocks has what is left of its timeout.
    public func resumed(_ request: [UInt8], after milliseconds: Int) -> [UInt8] {
        milliseconds > 0 && blocks(request.span) ? BlockingRequest.resumed(request, elapsedMilliseconds: milliseconds) : request
    }
}
