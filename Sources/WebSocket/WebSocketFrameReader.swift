import Bytes

/// Reads a client's frames in whatever pieces they arrive and joins them into messages (RFC 6455, section 5).
///
///     head ──▶ payload ──last of a message──▶ message
///      ▲          └────a fragment─────────▶ (kept) ─┐
///      └────────────────────────────────────────────┘   anything that the RFC forbids ──▶ violation ──▶ over
///
/// Nothing is kept between messages.
public struct WebSocketFrameReader: Sendable {
    public enum Event: Equatable, Sendable {
        /// A complete message.
        case message(isText: Bool, [UInt8])
        case ping([UInt8])
        case pong
        /// The peer closes the connection, with a code if it gave one.
        case close(code: UInt16?, payload: [UInt8])
        /// The peer violated the protocol; nothing more is read from it.
        case violation(code: UInt16, reason: StaticString)

        /// Compares events without the reason of a violation, which is only for people.
        public static func == (left: Event, right: Event) -> Bool {
            switch (left, right) {
            case (.message(let one, let bytes), .message(let other, let others)): one == other && bytes == others
            case (.ping(let one), .ping(let other)): one == other
            case (.pong, .pong): true
            case (.close(let one, let payload), .close(let other, let others)): one == other && payload == others
            case (.violation(let one, _), .violation(let other, _)): one == other
            default: false
            }
        }
    }

    private struct Head: Sendable {
        var opcode: WebSocketOpcode
        var isFinal: Bool
        var remaining: Int
        var mask: UInt32
        var maskPlace = 0
    }

    private static let growthFactor: Int = 16

    private let messageBytesMax: Int
    private let checksText: Bool
    /// The bytes of an incomplete head.
    private var partialHead: [UInt8] = []
    private var head: Head?
    /// The current message, with all its fragments so far.
    private var message: [UInt8] = []
    private var messageIsText: Bool?
    private var control: [UInt8] = []
    private var isOver = false

    /// - Parameters:
    ///   - messageBytesMax: the longest message, with all its fragments. A longer one is a violation with code 1009.
    ///   - checksText: whether text must be valid UTF-8. Otherwise it is a violation with code 1007.
    public init(messageBytesMax: Int, checksText: Bool = true) {
        self.messageBytesMax = messageBytesMax
        self.checksText = checksText
    }

    /// Number of bytes received of the current message.
    public var messageBytes: Int { message.count }

    /// Reads `bytes` up to the end of the next event, and returns the number of bytes used. Without an event, all are used.
    public mutating func next(_ bytes: Span<UInt8>) -> (event: Event?, used: Int) {
        if isOver { return (nil, bytes.count) }
        var used = 0
        while true {
            if head == nil {
                let (event, count) = readHead(bytes.extracting(used..<bytes.count))
                used += count
                if let event { return (end(event), used) }
                guard head != nil else { return (nil, used) }
            }
            let (event, count) = readPayload(bytes.extracting(used..<bytes.count))
            used += count
            if let event {
                if case .violation = event { isOver = true }
                return (event, used)
            }
            guard head == nil else { return (nil, used) }
        }
    }

    private mutating func end(_ event: Event) -> Event {
        isOver = true
        (head, message, messageIsText, control, partialHead) = (nil, [], nil, [], [])
        return event
    }

    private static func protocolError(_ reason: StaticString) -> Event { .violation(code: WebSocketCloseCode.protocolError, reason: reason) }

    // MARK: Head

    /// Reads a head or a part of one.
    private mutating func readHead(_ bytes: Span<UInt8>) -> (Event?, used: Int) {
        var used = 0
        while used < bytes.count {
            partialHead.append(bytes[used])
            used += 1
            if partialHead.count >= 2, partialHead.count == Self.headCount(partialHead) {
                let event = takeHead()
                partialHead = []
                return (event, used)
            }
            if partialHead.count == 2, let event = Self.fault(partialHead[0], partialHead[1]) { return (event, used) }
        }
        return (nil, used)
    }

    private static func headCount(_ head: [UInt8]) -> Int {
        let length = head[1] & 0x7F
        return 2 + (length == 126 ? 2 : length == 127 ? 8 : 0) + (head[1] & 0x80 == 0 ? 0 : 4)
    }

    /// Returns the violation in the first two bytes of a head, or nil.
    private static func fault(_ first: UInt8, _ second: UInt8) -> Event? {
        guard first & 0x70 == 0 else { return protocolError("A reserved bit is set, and no extension was agreed to.") }
        guard let opcode = WebSocketOpcode(rawValue: first & 0x0F) else { return protocolError("The opcode is a reserved one.") }
        guard second & 0x80 != 0 else {
            return protocolError("Received a frame without a mask from the client (violates RFC6455, 5.1. Overview).")
        }
        if opcode.isControl {
            guard first & 0x80 != 0 else { return protocolError("A control frame is in fragments.") }
            guard second & 0x7F <= 125 else { return protocolError("A control frame is longer than 125 bytes.") }
        }
        return nil
    }

    private mutating func takeHead() -> Event? {
        if let event = Self.fault(partialHead[0], partialHead[1]) { return event }
        guard let opcode = WebSocketOpcode(rawValue: partialHead[0] & 0x0F) else { return nil }
        let short = Int(partialHead[1] & 0x7F)
        var length: UInt64 = 0
        let maskPlace = partialHead.count - 4
        for index in 2..<maskPlace { length = length << 8 | UInt64(partialHead[index]) }
        if short == 126, length < 126 { return Self.protocolError("A length is not written as short as it can be.") }
        if short == 127, length < 65_536 || length >> 63 != 0 { return Self.protocolError("A length is not written as short as it can be.") }
        if short < 126 { length = UInt64(short) }
        if opcode == .continuation, messageIsText == nil { return Self.protocolError("A fragment belongs to no message.") }
        if opcode == .text || opcode == .binary {
            guard messageIsText == nil else { return Self.protocolError("A message begins within another one.") }
            messageIsText = opcode == .text
        }
        if !opcode.isControl, length > UInt64(max(0, messageBytesMax - message.count)) {
            return .violation(code: WebSocketCloseCode.messageTooBig, reason: "The message is too long.")
        }
        let mask = partialHead[maskPlace...].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        head = Head(opcode: opcode, isFinal: partialHead[0] & 0x80 != 0, remaining: Int(truncatingIfNeeded: length), mask: mask)
        return nil
    }

    // MARK: Payload

    private mutating func readPayload(_ bytes: Span<UInt8>) -> (Event?, used: Int) {
        guard var current = head else { return (nil, 0) }
        let count = min(current.remaining, bytes.count)
        let part = bytes.extracting(0..<count)
        if current.opcode.isControl {
            WebSocketMask.append(part, current.mask, place: current.maskPlace, to: &control)
        } else {
            if message.count + count > message.capacity { grow(upTo: current.isFinal ? message.count + current.remaining : messageBytesMax) }
            WebSocketMask.append(part, current.mask, place: current.maskPlace, to: &message)
        }
        current.remaining -= count
        current.maskPlace = (current.maskPlace + count) & 3
        guard current.remaining == 0 else {
            head = current
            return (nil, count)
        }
        head = nil
        return (current.opcode.isControl ? takeControl(current.opcode) : current.isFinal ? takeMessage() : nil, count)
    }

    /// Doubling would leave as much freed memory behind as a long message takes. Room that is not used yet takes none.
    private mutating func grow(upTo byteCountMax: Int) {
        message.reserveCapacity(min(byteCountMax, Self.growthFactor * message.count))
    }

    private mutating func takeMessage() -> Event? {
        defer { (message, messageIsText) = ([], nil) }
        let isText = messageIsText ?? false
        if isText, checksText, !UTF8Scan.isValid(message.span) {
            return .violation(code: WebSocketCloseCode.invalidPayload, reason: "The text is not UTF-8.")
        }
        return .message(isText: isText, message)
    }

    private mutating func takeControl(_ opcode: WebSocketOpcode) -> Event? {
        defer { control = [] }
        switch opcode {
        case .ping: return .ping(control)
        case .close: return takeClose()
        default: return .pong
        }
    }

    private mutating func takeClose() -> Event {
        isOver = true
        if control.isEmpty { return .close(code: nil, payload: []) }
        guard control.count >= 2 else { return Self.protocolError("A close frame has half a code.") }
        let code = UInt16(control[0]) << 8 | UInt16(control[1])
        guard WebSocketCloseCode.mayBeSent(code) else { return Self.protocolError("A close frame has a code that is not sent.") }
        guard UTF8Scan.isValid(control.span.extracting(2..<control.count)) else {
            return .violation(code: WebSocketCloseCode.invalidPayload, reason: "The reason is not UTF-8.")
        }
        return .close(code: code, payload: control)
    }
}
