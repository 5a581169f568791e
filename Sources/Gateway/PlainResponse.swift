import Bytes
import RESP
import Rendering

/// A fast path for the most common response: a short string, status or number for a client that keeps its connection and has no
/// special requests. ``GatewayResponse`` writes the same bytes by the general path.
enum PlainResponse {
    /// Larger replies gain nothing here.
    private static let replyBytesMax = 4096

    /// Appends the complete response with `reply`. Returns false and appends nothing if this path does not apply.
    ///
    /// - Parameter shown: must have no options, and the usual framing.
    static func append(_ shown: borrowing ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) -> Bool {
        write(shown, reply: reply, rules) { room, write in
            output.append(addingCapacity: room) { target in
                target.withUnsafeMutableBufferPointer { buffer, count in
                    if let base = buffer.baseAddress { count += write(UnsafeMutableRawPointer(base + count)) }
                }
            }
            return true
        }
    }

    /// Does the same, but writes where `place` decides. `place` receives the room needed and a function that writes the response
    /// to an address and returns its length. It returns false if there is no room.
    @inline(always) static func write(
        _ shown: borrowing ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules,
        at place: (_ room: Int, _ write: (UnsafeMutableRawPointer) -> Int) -> Bool
    ) -> Bool {
        guard reply.count <= replyBytesMax, shown.format.renderer == .json else { return false }
        return shown.withName { name in
            let range: Range<Int>
            let before: StaticString
            let after: StaticString
            switch reply.count > 3 ? reply[0] : 0 {
            case UInt8(ascii: "$"):
                guard let content = bulk(reply), ReplyShape(command: name) == .plain else { return false }
                (range, before, after) = (content, "\":\"", "\"}")
            case UInt8(ascii: "+"): (range, before, after) = (1..<(reply.count - 2), "\":[true,\"", "\"]}")
            case UInt8(ascii: ":"):
                guard isCanonical(reply) else { return false }
                (range, before, after) = (1..<(reply.count - 2), "\":", "}")
            default: return false
            }
            let text = reply.extracting(range)
            guard shown.isNameOfLetters || JSONText.isClean(name), JSONText.isClean(text) else { return false }
            let bodyCount = 2 + name.count + before.utf8CodeUnitCount + text.count + after.utf8CodeUnitCount
            let headPlace = ResponseHeadTemplate.place(shown)
            let headCount = rules.heads[headPlace].bytes.count
            let tagField = rules.heads[headPlace].tagField
            let isVaried = rules.fields.varies(bodyCount, shown.format, rules)
            guard tagField.isEmpty || bodyCount <= rules.etagBytesMax else { return false }
            return place(headCount + 110 + bodyCount) { start in
                var writer = RawWriter(start)
                if let age = shown.framing.age, !rules.isWebdis {
                    write(rules.heads[headPlace], age: Int(age), by: &writer)
                } else {
                    rules.heads[headPlace].bytes.withUnsafeBytes { writer.write($0) }
                }
                let headStart = writer.next - headCount
                if isVaried { writer.write("Vary: Accept-Encoding\r\n") }
                writer.write("Content-Length: ")
                writer.write(decimal: bodyCount)
                writer.writeLineEnd()
                writer.writeLineEnd()
                let body = writer.next
                writer.write("{\"")
                writer.write(name)
                writer.write(before)
                writer.write(text)
                writer.write(after)
                if !tagField.isEmpty {
                    let digest = rules.digest(UnsafeRawBufferPointer(start: body, count: bodyCount))
                    EntityTag.write(digest, at: headStart + tagField.upperBound - 2 - EntityTag.count)
                }
                return UnsafeRawPointer(writer.next) - UnsafeRawPointer(start)
            }
        }
    }

    private static func write(_ head: borrowing ResponseHeadTemplate, age: Int, by writer: inout RawWriter) {
        let place = head.agePlace
        head.bytes.withUnsafeBytes { bytes in
            writer.write(UnsafeRawBufferPointer(rebasing: bytes[..<place]))
            writer.write(ResponseFields.beforeAge)
            writer.write(decimal: age)
            writer.writeLineEnd()
            writer.write(UnsafeRawBufferPointer(rebasing: bytes[place...]))
        }
    }

    /// Returns the range of a bulk string's text; nil if `reply` is not a complete bulk string, or is nil.
    @inline(always) private static func bulk(_ reply: Span<UInt8>) -> Range<Int>? {
        var end = 0
        let content = RequestScanner.bulk(reply, &end, bytesMax: replyBytesMax)
        return end == reply.count ? content : nil
    }

    /// Returns whether an integer is written canonically, so that its digits can be copied.
    private static func isCanonical(_ reply: Span<UInt8>) -> Bool {
        let isNegative = reply[1] == UInt8(ascii: "-")
        let digits = (isNegative ? 2 : 1)..<(reply.count - 2)
        guard digits.lowerBound < digits.upperBound, digits.count < 19 else { return false }
        for index in digits where !ASCII.isDigit(reply[index]) { return false }
        return reply[digits.lowerBound] != ASCII.zero || (digits.count == 1 && !isNegative)
    }
}
