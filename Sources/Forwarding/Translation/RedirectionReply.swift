import Bytes
import RESP

/// The replies to CLIENT GETREDIR and CLIENT TRACKINGINFO, in which Redis names a link where the client has named a ``ClientNumber``.
enum RedirectionReply {
    /// Returns `reply` with `listener` in place of `linkID`; nil if it is another reply.
    ///
    /// - Parameter request: is evaluated only for a reply that names the link.
    static func renumbered(_ reply: Span<UInt8>, to request: @autoclosure () -> [UInt8]?, linkID: Int, listener: ClientNumber) -> [UInt8]? {
        guard let start = startOfID(in: reply), let end = ByteSearch.firstIndex(of: ASCII.carriageReturn, in: reply, from: start),
            Decimal.parse(reply.extracting(start..<end)) == Int64(linkID), let request = request()
        else { return nil }
        let words = RequestArguments.all(of: request.span)
        guard words.count == 2, CommandWord.equals(words[0], "CLIENT"),
            CommandWord.equals(words[1], "GETREDIR") || CommandWord.equals(words[1], "TRACKINGINFO")
        else { return nil }
        var renumbered = [UInt8](reply)
        renumbered.replaceSubrange(start..<end, with: String(listener.value).utf8)
        return renumbered
    }

    /// The id is the first integer of either reply.
    private static func startOfID(in reply: Span<UInt8>) -> Int? {
        guard reply.begins(with: ":") || reply.begins(with: "*6\r\n$5\r\nflags") || reply.begins(with: "%3\r\n$5\r\nflags") else { return nil }
        return ByteSearch.firstIndex(of: UInt8(ascii: ":"), in: reply, from: 0).map { $0 + 1 }
    }
}
