import Bytes
import RESP

/// What tells whether a command has run, of a reply that is too large to hold: that it is no error, and the errors in a transaction's result.
struct ReplyOutline {
    /// The reply with an empty status in place of every value.
    private var bytes: [UInt8] = []
    private var framer = ReplyFramer()
    private var isError = false
    private let isOfTransaction: Bool

    init(_ beginning: Span<UInt8>, isOfTransaction: Bool) {
        self.isOfTransaction = isOfTransaction
        var reader = ReplyReader()
        guard isOfTransaction, case .array? = reader.next(in: beginning) else { return }
        bytes.append(beginning, in: 0..<reader.offset)
        read(beginning.extracting(reader.offset...))
    }

    mutating func read(_ part: Span<UInt8>) {
        var start = 0
        while isOfTransaction, start < part.count {
            if framer.isBetweenReplies {
                isError = part[start] == UInt8(ascii: "-")
                if !isError { bytes.append(utf8: "+\r\n") }
            }
            let end = if case .reply(_, let end) = framer.advance(part, from: start) { end } else { part.count }
            if isError { bytes.append(part, in: start..<end) }
            start = end
        }
    }

    /// Stands for the reply once all of it is read.
    var answer: GatheredAnswer {
        let answer = GatheredAnswer(place: 0)
        (bytes.isEmpty ? ClusterReply.ok : bytes).withUnsafeBytes { answer.append($0, to: 0) }
        return answer
    }
}
