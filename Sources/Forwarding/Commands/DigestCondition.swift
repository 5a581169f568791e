import Bytes
import RESP

/// Recognises `SET … IFDEQ digest GET` with a malformed digest, and the same with IFDNE. Redis 8.8 answers such a request twice: with the
/// old value, and with an error.
enum DigestCondition {
    /// SET, a key, a value, the condition, its digest and GET.
    @inline(__always) static var argumentCountMin: Int { 6 }
    private static let firstOption: Int = 3
    private static let digestBytes: Int = 16

    /// Returns whether the request that `bytes` begin with is such a one. An incomplete SET may still become one.
    @inline(never) static func mayBeAnsweredTwice(_ frame: RequestFrame, in bytes: Span<UInt8>) -> Bool {
        guard ASCII.equalsIgnoringCase(bytes.extracting(frame.name), "SET") else { return false }
        var reader = ReplyReader()
        _ = reader.next(in: bytes)
        var returnsOldValue: Bool = false
        var hasMalformedDigest: Bool = false
        var isDigestNext: Bool = false
        for index in 0..<frame.argumentCount {
            guard let range = reader.nextBulkString(in: bytes) else { return true }
            guard index >= firstOption else { continue }
            let word = bytes.extracting(range)
            hasMalformedDigest = hasMalformedDigest || isDigestNext && !isDigest(word)
            returnsOldValue = returnsOldValue || CommandWord.equals(word, "GET")
            isDigestNext = CommandWord.equals(word, "IFDEQ") || CommandWord.equals(word, "IFDNE")
        }
        return returnsOldValue && hasMalformedDigest
    }

    private static func isDigest(_ word: Span<UInt8>) -> Bool {
        word.count == digestBytes && word.indices.allSatisfy { Unicode.Scalar(word[$0]).properties.isASCIIHexDigit }
    }
}
