import Bytes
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
    @inline(__always) static func write(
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
            guard JSONText.isClean(name), JSONText.isClean(text) else { return false }
            let bodyCount = 2 + name.count + before.utf8CodeUnitCount + text.count + after.utf8CodeUnitCount
            let head = rules.heads[ResponseHeadTemplate.place(shown)]
            let isVaried = rules.fields.varies(bodyCount, shown.format, rules)
            guard head.tagField.isEmpty || bodyCount <= rules.etagBytesMax else { return false }
            return place(head.bytes.count + 110 + bodyCount) { start in
                var writer = RawWriter(start)
                if let age = shown.framing.age, !rules.isWebdis {
                    write(head, age: Int(age), by: &writer)
                } else {
                    head.bytes.withUnsafeBytes { writer.write($0) }
                }
                let headStart = writer.next - head.bytes.count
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
                if !head.tagField.isEmpty {
                    let digest = rules.digest(UnsafeRawBufferPointer(start: body, count: bodyCount))
                    EntityTag.write(digest, at: headStart + head.tagField.upperBound - 2 - EntityTag.count)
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
    private static func bulk(_ reply: Span<UInt8>) -> Range<Int>? {
        var index = 1
        var length = 0
        while index < reply.count, ASCII.isDigit(reply[index]), length <= replyBytesMax {
            length = length &* 10 &+ Int(reply[index] &- ASCII.zero)
            index &+= 1
        }
        // Allow for the line ends after the length and after the text.
        guard index > 1, index < reply.count, reply[index] == ASCII.carriageReturn, reply.count == index + 2 + length + 2 else { return nil }
        return (index + 2)..<(index + 2 + length)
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
