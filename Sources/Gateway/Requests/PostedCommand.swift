import Bytes
import RESP

/// Tells whether the command of a POST is in its body, written like a path, or in its own path. In doubt, the body is a value.
enum PostedCommand {
    enum Body: Equatable {
        case value
        /// The body is the command, unless the server has a command of one of these names.
        case command(unless: [String])
    }

    /// They must keep working where the server does not tell its commands.
    private static let usualPrefixes: Set<String> = ["api", "redis"]
    private static let segmentsMax: Int = 32
    /// More than a database and any name.
    private static let headBytesMax: Int = 96

    /// A segment with arguments behind it may be a command, also behind a prefix that a web server has left in place.
    static func meaning(of body: Span<UInt8>, besides path: Span<UInt8>) -> Body {
        // The usual case, which must not allocate.
        let nameEnd = ByteSearch.firstIndex(of: UInt8(ascii: "/"), in: path, from: 1) ?? path.count
        guard !isInTable(path.extracting(1..<nameEnd)), isSpelled(by: body) else { return .value }
        let segments: [[UInt8]] = segments(of: path).map(decoded)
        let first: [UInt8] = segments.first ?? []
        // A renamed command is in nobody's table. It is usually written in capitals, and a prefix is not.
        let mayBeRenamed: Bool = segments.count > 1 && first != first.map(ASCII.lowercased)
        // Behind a final slash stands an empty argument.
        let inner: ArraySlice<[UInt8]> = segments.dropLast(path[path.count - 1] == UInt8(ascii: "/") ? 0 : 1)
        guard !isCommand(first), !mayBeRenamed, segments.count <= segmentsMax, !inner.contains(where: { isInTable($0.span) }) else { return .value }
        let names: [String] = inner.map { String(decoding: $0.map(ASCII.lowercased), as: UTF8.self) }
        return .command(unless: names.filter { !usualPrefixes.contains($0) })
    }

    /// Returns whether `text` begins with the name of a command.
    static func isSpelled(by text: Span<UInt8>) -> Bool { isCommand(segments(of: text.extracting(first: headBytesMax)).first ?? []) }

    /// Returns the segments after the database, if there is one.
    private static func segments(of text: Span<UInt8>) -> [[UInt8]] {
        let all: [[UInt8]] = [UInt8](text).prefix { $0 != UInt8(ascii: "?") }.split(separator: UInt8(ascii: "/")).map(Array.init)
        return all.count > 1 && all[0].allSatisfy(ASCII.isDigit) ? Array(all.dropFirst()) : all
    }

    private static func decoded(_ segment: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        PercentDecoding.append(segment.span, plusIsSpace: false, to: &bytes)
        return bytes
    }

    private static func isInTable(_ name: Span<UInt8>) -> Bool { CommandTable.standard.place(of: name, second: Span()) != nil }

    /// A module's commands have a dot, and so has a name with the ending of a format.
    private static func isCommand(_ name: [UInt8]) -> Bool {
        let isWord = name.allSatisfy { ASCII.lowercased($0) != ASCII.uppercased($0) || ASCII.isDigit($0) || "._".utf8.contains($0) }
        return isInTable(name.span) || isWord && name.dropFirst().contains(UInt8(ascii: "."))
    }
}

/// A POST whose meaning depends on the commands that the server has.
public struct AmbiguousPost {
    public typealias Reading = (plan: GatewayPlan, command: GatewayCommand)

    /// The segments of the path that may be commands.
    public let names: [String]
    public let bodyAsValue: Reading
    public let bodyAsCommand: Reading
}
