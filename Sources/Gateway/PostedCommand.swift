import Bytes
import RESP

/// Tells whether the command of a POST is in its body, written like a path, or in its own path.
enum PostedCommand {
    /// Returns whether `body` is the command, because `path` can be none.
    ///
    /// In doubt it is not, because it may be a value. So a path with arguments counts as a command that the table lacks,
    /// unless it is written in lower case like `/api/redis`.
    static func isBody(_ body: Span<UInt8>, besides path: Span<UInt8>) -> Bool {
        // The usual case, which must not allocate.
        let nameEnd = ByteSearch.firstIndex(of: UInt8(ascii: "/"), in: path, from: 1) ?? path.count
        if CommandTable.standard.place(of: path.extracting(1..<nameEnd), second: Span()) != nil { return false }
        let (name, hasArguments) = firstSegment(of: path)
        guard !isCommand(name), !hasArguments || name == name.map(ASCII.lowercased) else { return false }
        return isSpelled(by: body)
    }

    /// Returns whether `text` begins with the name of a command.
    static func isSpelled(by text: Span<UInt8>) -> Bool { isCommand(firstSegment(of: text).name) }

    /// More than a database and any name.
    private static let headBytesMax = 96

    /// Returns the segment after the database, if there is one, and whether more follows.
    private static func firstSegment(of text: Span<UInt8>) -> (name: [UInt8], hasArguments: Bool) {
        let head = [UInt8](text.extracting(first: headBytesMax)).prefix { $0 != UInt8(ascii: "?") }
        var segments = head.split(separator: UInt8(ascii: "/"))[...]
        if segments.count > 1, segments.first?.allSatisfy(ASCII.isDigit) == true { segments.removeFirst() }
        return (Array(segments.first ?? []), segments.count > 1)
    }

    /// A module's commands have a dot, and so has a name with the ending of a format.
    private static func isCommand(_ name: [UInt8]) -> Bool {
        if CommandTable.standard.place(of: name.span, second: Span()) != nil { return true }
        let isWord = name.allSatisfy { ASCII.lowercased($0) != ASCII.uppercased($0) || ASCII.isDigit($0) || "._".utf8.contains($0) }
        return isWord && name.dropFirst().contains(UInt8(ascii: "."))
    }
}
