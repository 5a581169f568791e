import Forwarding
import RESP

/// Takes the answers about ``StreamEnds`` out of what a link receives.
final class StreamEndsReader {
    private(set) var ends: StreamEnds
    private var framer = ReplyFramer()
    private var isPush = false

    init(_ ends: StreamEnds) { self.ends = ends }

    /// Calls `pass` with all other bytes. Returns false if the bytes are unreadable.
    func received(_ bytes: UnsafeRawBufferPointer, pass: (UnsafeRawBufferPointer) -> Void) -> Bool {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while ends.awaitsAnswer, start < bytes.count {
            if framer.isBetweenReplies { isPush = bytes[start] == UInt8(ascii: ">") }
            var end = bytes.count
            switch framer.advance(span, from: start) {
            case .malformed: return false
            case .incomplete: break
            case .reply(_, let replyEnd): end = replyEnd
            }
            if isPush {
                pass(UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
            } else {
                ends.received(span.extracting(start..<end), isEnd: framer.isBetweenReplies)
            }
            start = end
        }
        if start < bytes.count { pass(UnsafeRawBufferPointer(rebasing: bytes[start...])) }
        return true
    }
}
