import Bytes
import RESP
import Rendering
import WebSocket

/// Parses the commands in a WebSocket client's message.
public struct WebSocketCommands: Sendable {
    /// The content of a message.
    public enum Outcome {
        case commands([GatewayCommand])
        /// The message is not a command, for this reason.
        case malformed(StaticString)
    }

    private let isRaw: Bool
    private let rules: JSONCommandRules
    private let database: Int
    private let commandsMax: Int

    /// - Parameter commandsMax: most commands in one message.
    public init(isRaw: Bool, database: Int, commandsMax: Int) {
        self.isRaw = isRaw
        self.database = database
        self.commandsMax = commandsMax
        rules = JSONCommandRules(argumentCountMax: CommandPath.argumentCountMax, commandCountMax: 1)
    }

    public func read(_ message: Span<UInt8>) -> Outcome { isRaw ? readRaw(message) : readJSON(message) }

    private func readJSON(_ message: Span<UInt8>) -> Outcome {
        var arguments: [UInt8] = []
        do throws(JSONProblem) {
            _ = try JSONReader.appendCommand(message, rules: rules, to: &arguments)
            return .commands([command(arguments)])
        } catch { return .malformed(error.reason) }
    }

    /// Parses consecutive arrays of strings and integers.
    private func readRaw(_ message: Span<UInt8>) -> Outcome {
        var commands: [GatewayCommand] = []
        guard message.count > 0 else { return .malformed("the message is empty") }
        var place = 0
        while place < message.count {
            guard commands.count < commandsMax else { return .malformed("the message holds too many commands") }
            let rest = message.extracting(place..<message.count)
            guard rest[0] == UInt8(ascii: "*") else { return .malformed("a command is an array") }
            var reader = ReplyReader()
            guard case .array(let count)? = reader.next(in: rest), count <= CommandPath.argumentCountMax else {
                return .malformed("the command is cut short, or no array")
            }
            guard count > 0 else {
                // An empty array names no command; an empty name has the same effect.
                commands.append(command(CommandWriter.encode("")))
                place += reader.offset
                continue
            }
            var arguments: [UInt8] = []
            CommandWriter.appendHead(argumentCount: count, to: &arguments)
            for _ in 0..<count {
                switch reader.next(in: rest) {
                case .bulkString(let range)?: rest.extracting(range).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &arguments) }
                case .integer(let number)?: Array(String(number).utf8).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &arguments) }
                default: return .malformed("an argument is neither a string nor an integer, or is cut short")
                }
            }
            commands.append(command(arguments))
            place += reader.offset
        }
        return .commands(commands)
    }

    public static func subscription(_ names: [[UInt8]], isPattern: Bool, database: Int) -> GatewayCommand {
        let written: [UInt8] = CommandWriter.encode([Array((isPattern ? "PSUBSCRIBE" : "SUBSCRIBE").utf8)] + names)
        return GatewayCommand(again: written, database: database, ReplyPresentation())
    }

    private func command(_ arguments: [UInt8]) -> GatewayCommand {
        var command = GatewayCommand(again: arguments, database: database, ReplyPresentation())
        command.presentation.setName(arguments.span.extracting(command.name))
        command.presentation.format = isRaw ? .raw : .json
        command.presentation.framing.keepAlive = true
        return command
    }
}

/// Writes the frames sent to a WebSocket client.
public enum WebSocketAnswer {
    /// Appends a frame with `reply`, a complete reply.
    public static func append(_ shown: ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) {
        let start = output.count
        let outcome = shown.withName { GatewayResponse.render(shown, name: $0, reply: reply, rules, to: &output) }
        guard outcome.isRendered else {
            return append(.unrenderable, isRaw: shown.format == .raw, rules, to: &output)
        }
        enclose(from: start, in: &output)
    }

    /// Appends a frame with a response that does not come from Redis.
    public static func append(_ answer: GatewayAnswer, isRaw: Bool, _ rules: GatewayRules, to output: inout [UInt8]) {
        let start = output.count
        if isRaw {
            output.append(answer.webSocketCode(rules))
            output.append(answer.webSocketText(rules))
            output.append("\r\n" as StaticString)
        } else {
            output.append("{\"error\":true,\"message\":\"" as StaticString)
            // These are our own texts, which need no escaping.
            output.append(answer.webSocketText(rules))
            output.append("\",\"http_status\":" as StaticString)
            Decimal.append(answer.webSocketStatus(rules), to: &output)
            output.append(UInt8(ascii: "}"))
        }
        enclose(from: start, in: &output)
    }

    public static func append(text: StaticString, to output: inout [UInt8]) {
        let start = output.count
        output.append(text)
        enclose(from: start, in: &output)
    }

    /// Adds the frame's head. The frame is text if it is valid UTF-8 and otherwise binary: browsers close a connection on invalid
    /// text.
    private static func enclose(from start: Int, in output: inout [UInt8]) {
        let isText = UTF8Scan.isValid(output.span.extracting(start..<output.count))
        WebSocketFrameWriter.enclose(isText ? .text : .binary, from: start, in: &output)
    }
}
