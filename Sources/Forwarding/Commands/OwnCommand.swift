import Bytes
import RESP

/// Spells the commands that the proxy sends between those of its clients as nobody else does: `SelecT`. So a line of MONITOR tells by
/// itself whose it is, even if the command was sent before anybody knew of the monitor.
public enum OwnCommand {
    public static func encode(_ name: String, _ arguments: String...) -> [UInt8] { encode(name, arguments.map { Array($0.utf8) }) }

    public static func encode(_ name: String, _ arguments: [[UInt8]]) -> [UInt8] { encode([Array(name.utf8)] + arguments) }

    /// Returns a whole request with its name spelled so.
    public static func respelled(_ request: [UInt8]) -> [UInt8] { encode(RequestArguments.all(of: request.span)) }

    public static func spelled(_ name: String) -> String { String(decoding: spelled(Array(name.utf8)), as: UTF8.self) }

    static func isSpelling(_ name: [UInt8]) -> Bool { name.count > 2 && name == spelled(name) }

    private static func encode(_ words: [[UInt8]]) -> [UInt8] {
        return CommandWriter.encode(words.prefix(1).map(spelled) + words.dropFirst())
    }

    private static func spelled(_ name: [UInt8]) -> [UInt8] {
        name.enumerated().map { $0 == 0 || $0 == name.count - 1 ? ASCII.uppercased($1) : ASCII.lowercased($1) }
    }
}
