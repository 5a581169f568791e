import Bytes
import HTTP1
import RESP
import Rendering

/// Commands that need another one to run first (``ReplyPreface``): GET for part of a value, and reads whose responses may be
/// cached.
enum PrefacedCommand {
    /// Adds the preface that `command`, which was accepted, needs.
    ///
    /// - Parameter mayRun: returns whether the client may run a command. The preface is subject to the client's rights as well.
    static func prepare(
        _ command: inout GatewayCommand, _ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules, mayRun: (GatewayCommand) -> Bool
    ) {
        guard head.method == .get || head.method == .head, case .single = command.kind else { return }
        if let value = head.range, let range = ByteRange(bytes.extracting(value)), takeRange(range, head, in: bytes, &command, mayRun) { return }
        guard rules.hasCacheTTL, let keys = CommandKeys.all(of: command.arguments.span), keys.count == 1, isRead(command) else { return }
        let preface = ReplyPreface(.lifetime, key: Array(command.arguments[keys[0]]))
        guard mayRun(GatewayCommand(again: preface.request, database: command.database, command.presentation)) else { return }
        command.presentation.setOption(\.preface, preface)
    }

    private static func isRead(_ command: borrowing GatewayCommand) -> Bool {
        let request = command.arguments.span
        return CommandTable.standard.traits(of: request.extracting(command.name), second: request.extracting(command.firstArgument ?? 0..<0))
            .isReadOnly
    }

    /// Turns GET for part of an unmodified value into GETRANGE. A conditional request gets the whole value, because a part does
    /// not show whether the whole has changed.
    private static func takeRange(
        _ range: ByteRange, _ head: RequestHead, in bytes: Span<UInt8>, _ command: inout GatewayCommand, _ mayRun: (GatewayCommand) -> Bool
    ) -> Bool {
        guard command.argumentCount == 2, let place = command.firstArgument, command.presentation.format.renderer == .text, head.ifNoneMatch == nil,
            !head.hasPrecondition,
            ASCII.equalsIgnoringCase(command.arguments.span.extracting(command.name), "GET"), head.field("if-range", in: bytes) == nil
        else { return false }
        let key = Array(command.arguments[place])
        let preface = ReplyPreface(.range(range), key: key)
        let (first, last) = range.ends
        let written = CommandWriter.encode([Array("GETRANGE".utf8), key, Array(String(first).utf8), Array(String(last).utf8)])
        var part = GatewayCommand(again: written, database: command.database, command.presentation)
        guard mayRun(part), mayRun(GatewayCommand(again: preface.request, database: command.database, command.presentation)) else { return false }
        let existence: ReplyPreface = ReplyPreface(.existence, key: key)
        if mayRun(GatewayCommand(again: existence.request, database: command.database, command.presentation)) { preface.existence = existence }
        part.presentation.setOption(\.preface, preface)
        part.presentation.framing.takesGzip = false
        command = part
        return true
    }
}
