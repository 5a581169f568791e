import Bytes

/// The reply to INFO, with the number of the proxy's clients in place of its links.
///
/// Redis counts connections, but the proxy serves many clients over a few. A dashboard or alert for `connected_clients` is about
/// the programs that use Redis.
///
/// Source: https://redis.io/docs/latest/commands/info/
public enum InformationReply {
    /// The longest text that is changed, in bytes.
    static let bytesMax = 256 << 10

    /// Corrects the number of clients in a reply that begins with `bytes`.
    ///
    /// - Parameters:
    ///   - difference: the proxy's clients minus its connections to the server.
    ///   - presentsCluster: whether clients are told that the server is a cluster.
    public static func counted(_ bytes: Span<UInt8>, difference: Int, presentsCluster: Bool = false, hidesRole: Bool = false)
        -> ReplyTranslation.Outcome
    {
        guard bytes.count > 0 else { return .incomplete }
        // A bulk string, or a verbatim string of RESP3.
        guard bytes[0] == UInt8(ascii: "$") || bytes[0] == UInt8(ascii: "=") else { return .asItIs }
        guard let lineEnd = ByteSearch.firstIndex(of: ASCII.lineFeed, in: bytes, from: 1) else { return bytes.count < 24 ? .incomplete : .asItIs }
        guard lineEnd > 2, let length = number(bytes.extracting(1..<(lineEnd - 1))), length <= bytesMax else { return .asItIs }
        let end = lineEnd + 1 + length
        guard bytes.count >= end + 2 else { return .incomplete }
        var text = [UInt8](bytes.extracting((lineEnd + 1)..<end))
        if let place = count(in: text.span), let counted = number(text.span.extracting(place)) {
            // At least the client that asks.
            let (sum, overflows) = counted.addingReportingOverflow(difference)
            text.replaceSubrange(place, with: "\(overflows ? counted : max(1, sum))".utf8)
        } else if !presentsCluster, !hidesRole {
            return .asItIs
        }
        if presentsCluster { presentCluster(&text) }
        if hidesRole { replace("\nrole:master\r", by: "", in: &text) }
        return .replaced(count: end, by: [bytes[0]] + Array("\(text.count)\r\n".utf8) + text)
    }

    private static func presentCluster(_ text: inout [UInt8]) {
        for (name, own, shown) in [
            ("\ncluster_enabled:", "0", "1"), ("\nredis_mode:", "standalone", "cluster"), ("\nserver_mode:", "standalone", "cluster"),
        ] {
            replace(name + own, by: name + shown, in: &text)
        }
    }

    private static func replace(_ line: String, by other: String, in text: inout [UInt8]) {
        guard let start = text.indices.first(where: { text[$0...].starts(with: line.utf8) }) else { return }
        text.replaceSubrange(start..<(start + line.utf8.count), with: other.utf8)
    }

    private static func number(_ text: Span<UInt8>) -> Int? { Decimal.parse(text).flatMap { $0 >= 0 ? Int($0) : nil } }

    /// Returns the range of the digits after `connected_clients:` at the start of a line.
    private static func count(in bytes: Span<UInt8>) -> Range<Int>? {
        let name: StaticString = "connected_clients:"
        let end = bytes.count
        var line = 0
        while line + name.utf8CodeUnitCount < end {
            let next = ByteSearch.firstIndex(of: ASCII.lineFeed, in: bytes, from: line) ?? end
            if bytes[line] == name.utf8Start[0], ASCII.equalsIgnoringCase(bytes.extracting(line..<min(line + name.utf8CodeUnitCount, end)), name) {
                let digits = line + name.utf8CodeUnitCount
                var stop = digits
                while stop < end, ASCII.isDigit(bytes[stop]) { stop += 1 }
                return stop > digits ? digits..<stop : nil
            }
            line = next + 1
        }
        return nil
    }
}
