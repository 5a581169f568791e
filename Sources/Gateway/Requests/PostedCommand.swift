import Bytes
import RESP

/// A command in the body of a POST, written like a path.
enum PostedCommand {
    /// More than a database and any name.
    private static let headBytesMax: Int = 96

    /// Returns whether the body of a POST to `path` is a command. Anywhere else it is a value, which must never run.
    static func isExpected(at path: Span<UInt8>) -> Bool {
        let bare: Span<UInt8> = path.count > 0 && path[path.count - 1] == UInt8(ascii: "/") ? path.extracting(droppingLast: 1) : path
        return bare.isEmpty || bare.spells("/redis") || bare.spells("/api/redis")
    }

    /// Returns whether `text` begins with the name of a command, after a database if it has one.
    static func isSpelled(by text: Span<UInt8>) -> Bool {
        let head: ArraySlice<UInt8> = [UInt8](text.extracting(first: headBytesMax)).prefix { $0 != UInt8(ascii: "?") }
        let segments: [[UInt8]] = head.split(separator: UInt8(ascii: "/")).map(Array.init)
        let hasDatabase: Bool = segments.count > 1 && segments[0].allSatisfy(ASCII.isDigit)
        let name: [UInt8] = segments.dropFirst(hasDatabase ? 1 : 0).first ?? []
        // A module's commands have a dot, and so has a name with the ending of a format.
        let isWord: Bool = name.allSatisfy { ASCII.lowercased($0) != ASCII.uppercased($0) || ASCII.isDigit($0) || "._".utf8.contains($0) }
        return CommandTable.standard.place(of: name.span, second: Span()) != nil || isWord && name.dropFirst().contains(UInt8(ascii: "."))
    }
}
