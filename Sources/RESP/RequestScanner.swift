import Bytes

/// The position of one request in the client's bytes. Offsets count from the first byte given to the scanner.
public struct RequestFrame: Sendable, Equatable {
    /// Length in bytes, including line ends.
    public var byteCount: Int
    /// Number of arguments including the name; 0 for an inline request, which is split elsewhere.
    public var argumentCount: Int
    /// The command's name; empty for an inline request.
    public var name: Range<Int>
    /// The second argument, which is the subcommand of a container command; empty if there is none.
    public var second: Range<Int>
    /// Whether the request is a line of words (`PING\r\n`) instead of an array.
    public var isInline: Bool

    @inlinable public init(byteCount: Int, argumentCount: Int, name: Range<Int>, second: Range<Int>, isInline: Bool) {
        (self.byteCount, self.argumentCount, self.name, self.second, self.isInline) = (byteCount, argumentCount, name, second, isInline)
    }
}

/// Finds the end of one request in a client's bytes, and resumes where it stopped when more bytes arrive.
///
/// The bytes must begin with the request's first byte and may only grow between calls, so the total work is linear however the
/// request is split. Nothing is allocated or copied, and no input can cause a trap.
///
///     idle ──'*'──▶ count line ──▶ bulk header ──▶ bulk body ──▶ … ──▶ complete ──▶ idle
///     idle ──else──▶ inline line ──▶ complete ──▶ idle
///
/// Source: https://redis.io/docs/latest/develop/reference/protocol-spec/, and `networking.c` for what is refused.
public struct RequestScanner: Sendable {
    public enum Outcome: Sendable, Equatable {
        /// The bytes end inside the request.
        case incomplete
        /// A complete request. The scanner is idle again and expects the bytes after it.
        case complete(RequestFrame)
        /// `*0`, `*-1` or an empty line: no command, and no reply.
        case nothing(byteCount: Int)
        case malformed(RequestError)
    }

    private enum Phase { case idle, bulkHeader, bulkBody }

    private var phase = Phase.idle
    /// Offset of the first byte not yet scanned.
    private var position = 0
    /// Where the search for the end of the line continues.
    private var searched = 0
    private var argumentsLeft = 0
    private var bulkBytes = 0
    private var frame = RequestFrame(byteCount: 0, argumentCount: 0, name: 0..<0, second: 0..<0, isInline: false)
    private var argumentsSeen = 0
    private var isPassing = false

    public init() {}

    /// Whether the scanner is between two requests.
    public var isIdle: Bool { phase == .idle && searched == 0 }

    /// The head of an ``Outcome/incomplete`` request. Nil until the name is complete and the second argument is either complete
    /// or too long to be a subcommand; in the latter case `second` is empty.
    public var incompleteHead: RequestFrame? {
        guard phase != .idle, argumentsSeen >= 1 else { return nil }
        let isSecondSettled =
            argumentsSeen >= 2 || frame.argumentCount == 1
            || (phase == .bulkBody && bulkBytes > Self.subcommandBytesMax)
        return isSecondSettled ? frame : nil
    }

    private static let subcommandBytesMax = 64

    /// The least length of an ``Outcome/incomplete`` request, in bytes: what has come, and what its current argument has announced.
    public var announcedBytes: Int { phase == .bulkBody ? position + bulkBytes : position }

    /// Returns the request at the start of `bytes` if it is a complete and valid array of bulk strings. Otherwise returns nil,
    /// and ``scan(_:limits:isAuthenticated:)`` finds out why. Keeps no state.
    @inlinable @inline(__always) public static func wholeRequest(_ bytes: Span<UInt8>, limits: RESPLimits) -> RequestFrame? {
        var position = 0
        guard let count = header(UInt8(ascii: "*"), bytes, &position), count > 0, count <= limits.argumentCountMax,
            let name = bulk(bytes, &position, bytesMax: limits.bulkBytesMax)
        else { return nil }
        guard let second = count > 1 ? bulk(bytes, &position, bytesMax: limits.bulkBytesMax) : 0..<0 else { return nil }
        var left = count &- 2
        while left > 0 {
            guard bulk(bytes, &position, bytesMax: limits.bulkBytesMax) != nil else { return nil }
            left &-= 1
        }
        return RequestFrame(byteCount: position, argumentCount: count, name: name, second: second, isInline: false)
    }

    /// Returns the content of the whole bulk string at `position`, which is not negative, and moves `position` past it. Returns nil for
    /// anything else, and for a length of more than six digits.
    @inlinable @inline(__always) public static func bulk(_ bytes: Span<UInt8>, _ position: inout Int, bytesMax: Int) -> Range<Int>? {
        guard let length = header(UInt8(ascii: "$"), bytes, &position), length <= bytesMax else { return nil }
        let content = Range(uncheckedBounds: (position, position &+ length))
        position = content.upperBound &+ 2
        guard position <= bytes.count else { return nil }
        let lineEnd = bytes.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: content.upperBound, as: UInt16.self)
        return UInt16(littleEndian: lineEnd) == 0x0A0D ? content : nil
    }

    /// Reads `marker`, a length of up to six digits and a line end, and moves `position`, which is not negative, past them.
    @inlinable @inline(__always) static func header(_ marker: UInt8, _ bytes: Span<UInt8>, _ position: inout Int) -> Int? {
        guard position &+ 4 <= bytes.count else { return nil }
        let word = UInt32(littleEndian: bytes.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: position, as: UInt32.self))
        // Most lengths have one digit. It is all that the difference to a length of 0 leaves.
        let difference = word &- (0x0A0D_3000 | UInt32(marker))
        let digit = difference &>> 8 | difference &<< 24
        if digit <= 9 {
            position &+= 4
            return Int(digit)
        }
        guard UInt8(truncatingIfNeeded: word) == marker, position &+ 5 <= bytes.count else { return nil }
        let rest = UInt32(littleEndian: bytes.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: position &+ 1, as: UInt32.self))
        let tens = (rest & 0xFF) &- 0x30
        let ones = (rest &>> 8) &- 0x0A_0D30
        guard tens &- 1 <= 8 else { return nil }
        if ones <= 9 {
            position &+= 5
            return Int(tens &* 10 &+ ones)
        }
        guard let (length, end) = longLength(bytes, from: position &+ 1) else { return nil }
        position = end
        return length
    }

    /// Reads a length of up to six digits, with a digit at `start`. Returns it with the offset after its line end.
    @usableFromInline static func longLength(_ bytes: Span<UInt8>, from start: Int) -> (length: Int, end: Int)? {
        var length = 0
        var index = start
        while index < bytes.count, index &- start < 6, ASCII.isDigit(bytes[index]) {
            length = length &* 10 &+ Int(bytes[index] &- ASCII.zero)
            index &+= 1
        }
        guard index &+ 1 < bytes.count, bytes[index] == ASCII.carriageReturn, bytes[index &+ 1] == ASCII.lineFeed else { return nil }
        return (length, index &+ 2)
    }

    /// Records that the first `count` bytes of an incomplete request were forwarded, so the bytes of the next call begin after
    /// them. Only scanned bytes may be forwarded; see ``passableBytes(of:)``.
    public mutating func passed(_ count: Int) {
        precondition(count <= position, "Cannot pass bytes that are not yet scanned")
        position -= count
        searched = max(0, searched - count)
        isPassing = true
    }

    /// Returns how many of the `available` bytes may be forwarded before the request is complete.
    public mutating func passableBytes(of available: Int) -> Int {
        guard phase == .bulkBody else { return position }
        // Inside a body, every byte but the line end after it may be forwarded at once.
        let bodyBytes = min(available - position, bulkBytes)
        guard bodyBytes > 0 else { return position }
        position += bodyBytes
        bulkBytes -= bodyBytes
        return position
    }

    /// Looks for the end of the request at the start of `bytes`.
    ///
    /// - Parameter isAuthenticated: false applies Redis's strict limits for unauthenticated clients: 10 short arguments.
    public mutating func scan(_ bytes: Span<UInt8>, limits: RESPLimits, isAuthenticated: Bool = true) -> Outcome {
        if phase == .idle {
            guard bytes.count > 0 else { return .incomplete }
            guard bytes[0] == UInt8(ascii: "*") else { return scanInline(bytes, limits: limits) }
            switch line(in: bytes, from: 1, limits: limits) {
            case .tooLong: return fail(.tooBigMultibulkCount)
            case .incomplete: return .incomplete
            case .found(let end):
                guard let count = Self.length(bytes, 1..<end), count <= limits.argumentCountMax else {
                    return fail(.invalidMultibulkLength)
                }
                if !isAuthenticated, count > Self.unauthenticatedArgumentCountMax {
                    return fail(.unauthenticatedMultibulkLength)
                }
                if count <= 0 {
                    self = RequestScanner()
                    return .nothing(byteCount: end + 2)
                }
                frame.argumentCount = count
                argumentsLeft = count
                position = end + 2
                searched = position
                phase = .bulkHeader
            }
        }
        return scanBulks(bytes, limits: limits, isAuthenticated: isAuthenticated)
    }

    /// Redis's limit on arguments for a client that is not yet authenticated (networking.c).
    public static let unauthenticatedArgumentCountMax = 10

    /// Returns whether Redis closes a connection that sends these whole requests before its login.
    public static func exceedsLimitsBeforeLogin(_ requests: Span<UInt8>) -> Bool {
        var scanner: RequestScanner = RequestScanner()
        var start: Int = 0
        while true {
            switch scanner.scan(requests.extracting(start..<requests.count), limits: .checkedBefore, isAuthenticated: false) {
            case .complete(let frame): start += frame.byteCount
            case .nothing(let byteCount): start += byteCount
            case .incomplete: return false
            case .malformed: return true
            }
        }
    }

    private mutating func scanBulks(_ bytes: Span<UInt8>, limits: RESPLimits, isAuthenticated: Bool) -> Outcome {
        while argumentsLeft > 0 {
            var wholeEnd: Int = position
            if phase == .bulkHeader, isAuthenticated, let body = Self.bulk(bytes, &wholeEnd, bytesMax: limits.bulkBytesMax) {
                take(argument: body)
                continue
            }
            if phase == .bulkHeader {
                guard position < bytes.count else { return .incomplete }
                guard bytes[position] == UInt8(ascii: "$") else { return fail(.expectedBulk(got: bytes[position])) }
                switch line(in: bytes, from: position + 1, limits: limits) {
                case .tooLong: return fail(.tooBigBulkCount)
                case .incomplete: return .incomplete
                case .found(let end):
                    guard let count = Self.length(bytes, (position + 1)..<end), count >= 0, count <= limits.bulkBytesMax
                    else { return fail(.invalidBulkLength) }
                    if !isAuthenticated, count > limits.unauthenticatedBulkBytesMax {
                        return fail(.unauthenticatedBulkLength)
                    }
                    bulkBytes = count
                    position = end + 2
                    phase = .bulkBody
                }
            }
            guard bytes.count - position >= bulkBytes &+ 2 else { return .incomplete }
            let body = position..<(position + bulkBytes)
            guard bytes[body.upperBound] == ASCII.carriageReturn, bytes[body.upperBound + 1] == ASCII.lineFeed else {
                return fail(.bulkNotTerminated)
            }
            take(argument: body)
        }
        var complete = frame
        complete.byteCount = position
        if isPassing { (complete.name, complete.second) = (0..<0, 0..<0) }
        self = RequestScanner()
        return .complete(complete)
    }

    @inline(__always) private mutating func take(argument body: Range<Int>) {
        if argumentsSeen == 0 { frame.name = body } else if argumentsSeen == 1 { frame.second = body }
        argumentsSeen &+= 1
        argumentsLeft &-= 1
        position = body.upperBound + 2
        searched = position
        phase = .bulkHeader
    }

    private mutating func scanInline(_ bytes: Span<UInt8>, limits: RESPLimits) -> Outcome {
        var index = searched
        while index < bytes.count {
            // Redis searches for the line end as in a C string, so it finds none after a NUL.
            if bytes[index] == 0 {
                searched = index
                return bytes.count > limits.inlineBytesMax ? fail(.tooBigInline) : .incomplete
            }
            if bytes[index] == ASCII.lineFeed {
                let contentEnd = index > 0 && bytes[index - 1] == ASCII.carriageReturn ? index - 1 : index
                self = RequestScanner()
                if contentEnd == 0 { return .nothing(byteCount: index + 1) }
                return .complete(RequestFrame(byteCount: index + 1, argumentCount: 0, name: 0..<0, second: 0..<0, isInline: true))
            }
            index &+= 1
            if index > limits.inlineBytesMax { return fail(.tooBigInline) }
        }
        searched = index
        return .incomplete
    }

    private enum Line {
        case found(end: Int)
        case incomplete, tooLong
    }

    /// Returns the end of the line that starts at `start`, which is the offset of its carriage return.
    private mutating func line(in bytes: Span<UInt8>, from start: Int, limits: RESPLimits) -> Line {
        var index = max(searched, start)
        while index < bytes.count {
            if bytes[index] == ASCII.carriageReturn {
                guard index + 1 < bytes.count else {
                    searched = index
                    return .incomplete
                }
                searched = index + 2
                return .found(end: index)
            }
            index &+= 1
            if index - start > limits.inlineBytesMax { return .tooLong }
        }
        searched = index
        return .incomplete
    }

    /// Parses a length as Redis does: decimal digits without leading zeros and with an optional minus sign, ended by CRLF.
    private static func length(_ bytes: Span<UInt8>, _ range: Range<Int>) -> Int? {
        guard bytes[range.upperBound + 1] == ASCII.lineFeed else { return nil }
        let text = bytes.extracting(range)
        guard text.count > 0, text[0] != UInt8(ascii: "+") else { return nil }
        let firstDigit = text[0] == UInt8(ascii: "-") ? 1 : 0
        // Neither `01` nor `-0` is a length.
        if text.count > 1, firstDigit < text.count, text[firstDigit] == ASCII.zero { return nil }
        guard let value = Decimal.parse(text), value <= Int64(Int32.max), value >= Int64(Int32.min) else { return nil }
        return Int(value)
    }

    private mutating func fail(_ kind: RequestError.Kind) -> Outcome {
        .malformed(RequestError(kind, at: position))
    }
}
