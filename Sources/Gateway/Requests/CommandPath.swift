import Bytes
import RESP
import Rendering

/// Parses the part of a request that spells a command, in Webdis's grammar: `[/database]/COMMAND/arg0/…/argN[.ext]`.
///
/// Arguments are percent-decoded, and in Webdis's dialect `+` is a space. The command's name is taken as typed. An extension
/// counts only in the last segment and only if it names a format; it is then not part of the argument.
enum CommandPath {
    /// Redis's own limit on the arguments of one command. One byte of a request can become an argument of six bytes, so without
    /// this limit a body could grow sixfold.
    static let argumentCountMax = 1024 * 1024

    /// Parses `path` into `command`, with `body` as the last argument if there is one.
    ///
    /// One leading slash is skipped. If the first segment consists of digits and another follows, it is the database.
    /// - Parameter plusIsSpace: whether `+` means a space, as in Webdis. Paths have no such rule (RFC 3986), but clients encode
    ///   spaces this way.
    static func read(_ path: Span<UInt8>, body: Span<UInt8>?, plusIsSpace: Bool = false, into command: inout GatewayCommand) throws(GatewayAnswer) {
        var start = path.count > 0 && path[0] == slash ? 1 : 0
        if start < path.count, ASCII.isDigit(path[start]) {
            let firstEnd = segmentEnd(in: path, from: start)
            if firstEnd < path.count, let database = database(path.extracting(start..<firstEnd)) {
                command.database = database
                start = firstEnd + 1
            }
        }
        let marks = Marks(path, from: start)
        var nameEnd = marks.firstEnd
        guard nameEnd > start else {
            throw GatewayAnswer(status: 403, message: "the request names no command; try /SET/hello/world, then /GET/hello")
        }

        let lastStart = marks.lastStart
        var end = path.count
        if let dot = marks.lastDot, dot > lastStart || lastStart > start,
            let format = RenderFormat(extension: path.extracting((dot + 1)..<end))
        {
            command.presentation.format = format
            end = dot
            nameEnd = min(nameEnd, end)
        }

        let count = marks.slashes &+ (body == nil ? 1 : 2)
        guard count <= argumentCountMax else { throw GatewayAnswer(status: 413, message: "the command has too many arguments") }
        encode(path, name: start..<nameEnd, end: end, body: body, plusIsSpace: plusIsSpace, marks, count: count, into: &command)
    }

    private static let slash = UInt8(ascii: "/")

    private static func encode(
        _ path: Span<UInt8>, name: Range<Int>, end: Int, body: Span<UInt8>?, plusIsSpace: Bool, _ marks: Marks, count: Int,
        into command: inout GatewayCommand
    ) {
        // Reuse the command's memory.
        var output: [UInt8] = []
        swap(&output, &command.arguments)
        if !output.isEmpty { output.removeAll(keepingCapacity: true) }
        // No argument grows when decoded. Each one adds a length of at most 20 digits and two line ends.
        let room = end - name.lowerBound + (body?.count ?? 0) + lengthBytesMax * (count + 1)
        var firstArgument: Range<Int>?
        output.append(addingCapacity: room) { target in
            target.withUnsafeMutableBufferPointer { buffer, written in
                guard let base = buffer.baseAddress else { return }
                let start = UnsafeMutableRawPointer(base + written)
                var writer = RawWriter(start)
                writer.writeLengthLine(UInt8(ascii: "*"), count)
                command.name = writeBulk(path.extracting(name), from: start, by: &writer)
                var index = name.upperBound
                while index < end {
                    let first = index &+ 1
                    let segment = path.extracting(first..<(first == marks.lastStart ? end : segmentEnd(in: path, from: first, limit: end)))
                    let place =
                        marks.hasEscapes ? writeSegment(segment, plusIsSpace, from: start, by: &writer) : writeBulk(segment, from: start, by: &writer)
                    if firstArgument == nil { firstArgument = place }
                    index += 1 + segment.count
                }
                if let body {
                    let place = writeBulk(body, from: start, by: &writer)
                    if firstArgument == nil { firstArgument = place }
                }
                written += UnsafeRawPointer(writer.next) - UnsafeRawPointer(start)
            }
        }
        command.presentation.setName(path.extracting(name))
        command.firstArgument = firstArgument
        swap(&output, &command.arguments)
        command.argumentCount = count
    }

    /// Most bytes added to an argument: `$`, the length, and two line ends.
    private static let lengthBytesMax = 25

    /// Writes `bytes` as a bulk string. Returns their range, relative to `start`.
    @inline(__always) private static func writeBulk(_ bytes: Span<UInt8>, from start: UnsafeMutableRawPointer, by writer: inout RawWriter) -> Range<
        Int
    > {
        let place = beginBulk(bytes.count, from: start, by: &writer)
        writer.write(bytes)
        writer.writeLineEnd()
        return place
    }

    /// Does the same for a path segment, which is decoded.
    @inline(never) private static func writeSegment(
        _ segment: Span<UInt8>, _ plusIsSpace: Bool, from start: UnsafeMutableRawPointer, by writer: inout RawWriter
    )
        -> Range<Int>
    {
        guard PercentDecoding.changes(segment) else { return writeBulk(segment, from: start, by: &writer) }
        let place = beginBulk(PercentDecoding.decodedCount(segment), from: start, by: &writer)
        writer.write(percentDecoded: segment, plusIsSpace: plusIsSpace)
        writer.writeLineEnd()
        return place
    }

    /// Writes the head of a bulk string of `count` bytes. Returns the range that they will occupy, relative to `start`.
    @inline(__always)
    private static func beginBulk(_ count: Int, from start: UnsafeMutableRawPointer, by writer: inout RawWriter) -> Range<Int> {
        writer.writeLengthLine(UInt8(ascii: "$"), count)
        let place = UnsafeRawPointer(writer.next) - UnsafeRawPointer(start)
        return place..<(place + count)
    }

    private static func segmentEnd(in path: Span<UInt8>, from start: Int, limit: Int? = nil) -> Int {
        min(limit ?? path.count, ByteSearch.firstIndex(of: slash, in: path, from: start) ?? path.count)
    }

    /// The delimiters in a path after the database, found in one pass.
    private struct Marks {
        var slashes = 0
        var firstEnd: Int
        var lastStart: Int
        var lastDot: Int?
        /// Whether anything may have to be decoded.
        var hasEscapes = false

        init(_ path: Span<UInt8>, from start: Int) {
            firstEnd = path.count
            lastStart = start
            path.withUnsafeBytes { read($0, from: start) }
        }

        @inline(always) private mutating func read(_ path: UnsafeRawBufferPointer, from start: Int) {
            var index = start
            while index < path.count {
                defer { index &+= 1 }
                let byte = path[index]
                guard byte < 0x30 else { continue }
                if byte == CommandPath.slash {
                    if slashes == 0 { firstEnd = index }
                    slashes &+= 1
                    lastStart = index &+ 1
                    lastDot = nil
                } else if byte == UInt8(ascii: ".") {
                    lastDot = index
                } else if byte == UInt8(ascii: "%") || byte == UInt8(ascii: "+") {
                    hasEscapes = true
                }
            }
        }
    }

    /// Returns the number of a database; nil if `segment` is not a number. A number that is too large becomes the largest one
    /// that Redis parses, so that Redis reports that the database does not exist.
    private static func database(_ segment: Span<UInt8>) -> Int? {
        guard segment.count > 0 else { return nil }
        for index in 0..<segment.count where !ASCII.isDigit(segment[index]) { return nil }
        return Int(clamping: min(Decimal.parse(segment) ?? .max, Int64(Int32.max)))
    }
}
