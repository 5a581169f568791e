import Bytes
import RESP

/// A client's script as the servers of a standalone route get it: behind the ``ScriptPrologue``, with every line in its place.
/// The text is the same for all routes and databases.
public final class WrappedScript {
    /// SHA-1 in hexadecimal digits: of the client's text, and of ``text``.
    public let clientDigest: [UInt8]
    let digest: [UInt8]
    public let text: [UInt8]

    init(_ script: [UInt8], clientDigest: [UInt8], digest: ([UInt8]) -> [UInt8]) {
        self.clientDigest = clientDigest
        text = Self.text(of: script)
        self.digest = digest(text)
    }

    func withClientDigest(_ reply: [UInt8]) -> [UInt8] {
        guard let start = reply.indices.last(where: { reply[$0...].starts(with: digest) }) else { return reply }
        return reply[..<start] + clientDigest + reply[(start + digest.count)...]
    }

    static func text(of script: [UInt8]) -> [UInt8] {
        var position = 0
        if script.starts(with: "#!".utf8) {
            // The server refuses a shebang without a line end.
            guard let lineEnd = script.firstIndex(of: ASCII.lineFeed) else { return script }
            position = lineEnd + 1
        }
        let outline = ScriptOutline(script[position...])
        var text = allowingClusters(shebang: script[..<position])
        text += "local redis, __returned = \(ScriptPrologue.text)(redis, {\(keyPositions(ofCommandsAmong: outline.strings))});".utf8
        if outline.namesServer { text += "local server = rawget(_G, 'server') and redis;".utf8 }
        if outline.reachesGlobals { text += ScriptPrologue.globals.utf8 }
        for call in outline.returnedCalls {
            text += script[position..<call.lowerBound]
            text += "__returned(".utf8
            text += script[call]
            text += ")".utf8
            position = call.upperBound
        }
        return text + script[position...]
    }

    /// Removes the flag `no-cluster`. It asks for all keys at one server, and the tag provides that.
    private static func allowingClusters(shebang: ArraySlice<UInt8>) -> [UInt8] {
        let option = Array("flags=".utf8)
        let comma = UInt8(ascii: ",")
        var result = shebang
        for word in shebang.split(whereSeparator: { $0 <= ASCII.space }).reversed() where word.starts(with: option) {
            let list = word.dropFirst(option.count)
            let flags = list.split(separator: comma, omittingEmptySubsequences: false).filter { !$0.elementsEqual("no-cluster".utf8) }
            result.replaceSubrange(list.indices, with: Array(flags.joined(separator: [comma])))
        }
        return Array(result)
    }

    /// Lua builds the table at each call, so it has only the commands that the script names.
    private static func keyPositions(ofCommandsAmong strings: Set<[UInt8]>) -> String {
        let named = strings.flatMap { tableEntries[$0] ?? [] }.filter { $0.subcommand.map(strings.contains) ?? true }
        return named.map(\.text).sorted().joined(separator: ",")
    }

    private static let tableEntries: [[UInt8]: [(subcommand: [UInt8]?, text: String)]] = {
        let table = CommandTable.standard
        var entries: [[UInt8]: [(subcommand: [UInt8]?, text: String)]] = [:]
        table.forEachRow { name, row in
            guard !table.isContainer(row), !ScriptPrologue.ownCommands.contains(name), let positions = positions(Array(name.utf8), table[row]) else {
                return
            }
            let words = name.split(separator: "|").map { Array($0.utf8) }
            entries[words[0], default: []].append((words.dropFirst().first, "['\(name)']=\(positions)"))
        }
        return entries
    }()

    /// Returns nil if only the server can tell the keys.
    private static func positions(_ name: [UInt8], _ traits: CommandTraits) -> String? {
        if let numbered = CommandKeys.numbered(name.span) { return "{count=\(numbered.count),other=\(numbered.other.map(String.init) ?? "nil")}" }
        if traits.flags.contains(.movableKeys) || traits.flags.contains(.module) && traits.firstKey == 0 { return nil }
        if traits.firstKey == 0 || traits.flags.contains(.pubSub) { return "0" }
        return traits.firstKey == 1 && traits.lastKey == 1 ? "1" : "{first=\(traits.firstKey),last=\(traits.lastKey),step=\(traits.keyStep)}"
    }
}
