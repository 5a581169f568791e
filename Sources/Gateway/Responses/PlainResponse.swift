import Bytes
import Rendering

/// A fast path for the most common response: a short string, status or number for a client that keeps its connection and has no
/// special requests. ``GatewayResponse`` writes the same bytes by the general path.
enum PlainResponse {
    /// The braces, the quotes and the colon of `{"GET":value}`.
    private static let punctuationCount: Int = 5

    /// Appends the complete response with `reply`. Returns false and appends nothing if this path does not apply.
    ///
    /// - Parameter shown: must have no options, and the usual framing.
    static func append(_ shown: borrowing ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) -> Bool {
        guard let plain = PlainReply(whole: reply) else { return false }
        return write(shown, plain, in: reply, rules) { room, write in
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
        _ shown: borrowing ReplyPresentation, _ plain: PlainReply, in replies: Span<UInt8>, _ rules: GatewayRules,
        at place: (_ room: Int, _ write: (UnsafeMutableRawPointer) -> Int) -> Bool
    ) -> Bool {
        guard shown.format.renderer == .json else { return false }
        return shown.withName { name in
            guard !plain.isBulk || ReplyShape(command: name) == .plain else { return false }
            guard shown.isNameOfLetters || JSONText.isClean(name), JSONText.isClean(replies.extracting(plain.text)) else { return false }
            let bodyCount = name.count + plain.valueCount + punctuationCount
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
                writer.write("\":")
                plain.writeValue(from: replies, by: &writer)
                writer.write(UInt8(ascii: "}"))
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
}
