import Bytes
import RESP

/// What the JSON of a command may contain, and how much.
public struct JSONCommandRules: Equatable, Sendable {
    /// Most arguments of a command, including its name.
    public var argumentCountMax: Int
    /// Most commands in a list.
    public var commandCountMax: Int
    /// Deepest nesting within an argument if ``acceptsNested`` is set; at most ``ReplyNesting/depthMax``.
    public var nestingDepthMax: Int
    /// Whether `null` is accepted as an argument, so that the caller can refuse that command alone (``JSONCommand/hasNull``).
    /// It is usually a value that the client lost by mistake.
    public var acceptsNull: Bool
    /// Whether an array or object is accepted as an argument, which is then its JSON text as written.
    public var acceptsNested: Bool
    /// Whether half of a surrogate pair, which JavaScript strings may contain, becomes U+FFFD instead of an error.
    public var replacesHalfSurrogates: Bool

    public init(
        argumentCountMax: Int, commandCountMax: Int, nestingDepthMax: Int = 32,
        acceptsNull: Bool = false, acceptsNested: Bool = false, replacesHalfSurrogates: Bool = false
    ) {
        self.argumentCountMax = argumentCountMax
        self.commandCountMax = commandCountMax
        self.nestingDepthMax = nestingDepthMax
        self.acceptsNull = acceptsNull
        self.acceptsNested = acceptsNested
        self.replacesHalfSurrogates = replacesHalfSurrogates
    }
}

/// A command written by ``JSONReader``. Its ranges refer to the output.
public struct JSONCommand: Equatable, Sendable {
    /// The whole command, an array of bulk strings.
    public internal(set) var bytes: Range<Int>
    /// The command's name as typed.
    public internal(set) var name: Range<Int>
    /// The first argument, which may be a subcommand.
    public internal(set) var firstArgument: Range<Int>?
    /// Number of strings in the array, including the name.
    public internal(set) var argumentCount: Int
    public internal(set) var hasNull = false

    /// Returns where `word` is within ``bytes``.
    public func place(of word: Range<Int>) -> Range<Int> { (word.lowerBound - bytes.lowerBound)..<(word.upperBound - bytes.lowerBound) }
}

/// Converts commands from JSON, such as `["SET","k",1]`, to RESP.
///
/// A string becomes the bytes that it represents. A number keeps its digits, even `1.50` or more than 64 bits: nothing is
/// converted, so nothing is lost. Any other value is an error or becomes its JSON text, depending on ``JSONCommandRules``. The
/// text must be valid JSON by RFC 8259, in UTF-8. If it is not, nothing is appended.
///
/// The output is at most about four times as long as the text (`1,` becomes `$1 1`), and no other memory is used.
public enum JSONReader {
    public static func appendCommand(_ text: Span<UInt8>, rules: JSONCommandRules, to output: inout [UInt8]) throws(JSONProblem) -> JSONCommand {
        try read(text, rules, to: &output) { reader, output throws(JSONProblem) in try reader.command(in: text, to: &output) }
    }

    /// Appends the commands in `text`, an array of commands, one after another. The array may be empty.
    public static func appendCommands(_ text: Span<UInt8>, rules: JSONCommandRules, to output: inout [UInt8]) throws(JSONProblem) -> [JSONCommand] {
        try read(text, rules, to: &output) { reader, output throws(JSONProblem) in try reader.commands(in: text, to: &output) }
    }

    /// Reads all of `text` by `content`. After an error, `output` is as it was.
    @inline(always) private static func read<Content>(
        _ text: Span<UInt8>, _ rules: JSONCommandRules, to output: inout [UInt8],
        _ content: (inout JSONCommandReader, inout [UInt8]) throws(JSONProblem) -> Content
    ) throws(JSONProblem) -> Content {
        let start = output.count
        var reader = JSONCommandReader(rules: rules)
        do throws(JSONProblem) {
            try reader.begin(in: text)
            let read: Content = try content(&reader, &output)
            try reader.scanner.end(in: text)
            return read
        } catch {
            output.removeSubrange(start...)
            throw error
        }
    }
}

/// Parses one JSON text.
private struct JSONCommandReader {
    var scanner: JSONScanner
    private let rules: JSONCommandRules

    init(rules: JSONCommandRules) {
        self.rules = rules
        scanner = JSONScanner(replacesHalves: rules.replacesHalfSurrogates)
    }

    mutating func begin(in text: Span<UInt8>) throws(JSONProblem) {
        guard text.count > 1, text[0] >= 0xEF else { return }
        guard text[0] < 0xFE || text[1] < 0xFE else { throw problem("the text is in UTF-16; send it in UTF-8") }
        scanner.skipByteOrderMark(in: text)
    }

    mutating func commands(in text: Span<UInt8>, to output: inout [UInt8]) throws(JSONProblem) -> [JSONCommand] {
        guard scanner.take(UInt8(ascii: "["), in: text) else { throw problem("a list of commands is expected") }
        var commands: [JSONCommand] = []
        if scanner.take(UInt8(ascii: "]"), in: text) { return commands }
        repeat {
            guard commands.count < rules.commandCountMax else { throw problem("there are too many commands") }
            let command = try command(in: text, to: &output)
            commands.append(command)
        } while scanner.take(UInt8(ascii: ","), in: text)
        try scanner.close(with: UInt8(ascii: "]"), in: text)
        return commands
    }

    mutating func command(in text: Span<UInt8>, to output: inout [UInt8]) throws(JSONProblem) -> JSONCommand {
        guard scanner.take(UInt8(ascii: "["), in: text) else { throw problem("each command is a JSON list") }
        guard scanner.peek(in: text) == UInt8(ascii: "\"") else { throw problem("a command begins with its name, a string") }
        let start = output.count
        CommandWriter.appendHead(argumentCount: 0, to: &output)
        var command = JSONCommand(bytes: start..<start, name: start..<start, argumentCount: 0)
        repeat {
            guard command.argumentCount < rules.argumentCountMax else { throw problem("the command has too many arguments") }
            if scanner.peek(in: text) == UInt8(ascii: "n") { command.hasNull = true }
            let argument = try argument(in: text, to: &output)
            switch command.argumentCount {
            case 0: command.name = argument
            case 1: command.firstArgument = argument
            default: break
            }
            command.argumentCount += 1
        } while scanner.take(UInt8(ascii: ","), in: text)
        try scanner.close(with: UInt8(ascii: "]"), in: text)
        insertCount(at: start + 1, of: &command, in: &output)
        command.bytes = start..<output.count
        return command
    }

    /// Writes the number of arguments. RESP has it at the beginning, where one digit was reserved, but it is known only at the
    /// end.
    private func insertCount(at place: Int, of command: inout JSONCommand, in output: inout [UInt8]) {
        if command.argumentCount < 10 {
            output[place] = ASCII.zero + UInt8(truncatingIfNeeded: command.argumentCount)
            return
        }
        var digits: [UInt8] = []
        Decimal.append(command.argumentCount, to: &digits)
        output.replaceSubrange(place...place, with: digits)
        let shift = digits.count - 1
        command.name = (command.name.lowerBound + shift)..<(command.name.upperBound + shift)
        command.firstArgument = command.firstArgument.map { ($0.lowerBound + shift)..<($0.upperBound + shift) }
    }

    /// Appends one argument as a bulk string. Returns the range of its bytes in the output.
    private mutating func argument(in text: Span<UInt8>, to output: inout [UInt8]) throws(JSONProblem) -> Range<Int> {
        switch scanner.peek(in: text) {
        case nil: throw problem("the JSON ends early")
        case UInt8(ascii: "\""):
            guard let plain = scanner.plainString(in: text) else { return try appendEscapedString(in: text, to: &output) }
            return append(text.extracting(plain), to: &output)
        case UInt8(ascii: "["), UInt8(ascii: "{"):
            guard rules.acceptsNested else { throw problem("an argument is a string or a number") }
            let start = scanner.index
            try scanner.value(in: text, depth: min(rules.nestingDepthMax, ReplyNesting.depthMax))
            return append(text.extracting(start..<scanner.index), to: &output)
        case UInt8(ascii: "t"), UInt8(ascii: "f"), UInt8(ascii: "n"):
            let word = try scanner.word(in: text)
            guard text[word.lowerBound] != UInt8(ascii: "n") || rules.acceptsNull else {
                throw JSONProblem(offset: word.lowerBound, reason: "an argument is a string or a number")
            }
            return append(text.extracting(word), to: &output)
        default:
            let number = try scanner.number(in: text)
            return append(text.extracting(number), to: &output)
        }
    }

    private func append(_ argument: Span<UInt8>, to output: inout [UInt8]) -> Range<Int> {
        argument.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
        return (output.count - 2 - argument.count)..<(output.count - 2)
    }

    /// The length stands before the string but is known only at its end, so the string is moved behind it.
    private mutating func appendEscapedString(in text: Span<UInt8>, to output: inout [UInt8]) throws(JSONProblem) -> Range<Int> {
        let start: Int = output.count
        try scanner.appendString(in: text, to: &output)
        let count: Int = output.count - start
        output.append(atMost: RawWriter.lengthLineBytesMax + 2) { writer in
            let string: UnsafeMutableRawPointer = writer.next - count
            (string + Decimal.digitCount(count) + 3).copyMemory(from: string, byteCount: count)
            writer.next = string
            writer.writeLengthLine(UInt8(ascii: "$"), count)
            writer.next += count
            writer.writeLineEnd()
        }
        return (output.count - 2 - count)..<(output.count - 2)
    }

    private func problem(_ reason: StaticString) -> JSONProblem { JSONProblem(offset: scanner.index, reason: reason) }
}
