import Bytes
import RESP

/// What a blocking command does once it is answered. A mirror gets that in its place: there it could block for ever, or take another
/// element.
struct BlockingEffect {
    private let arguments: [[UInt8]]
    private let name: String

    /// Returns nil for a command that does not block.
    init?(_ arguments: [[UInt8]]) {
        guard let first = arguments.first, arguments.count > 2 else { return nil }
        name = String(decoding: first, as: UTF8.self).uppercased()
        guard Self.equivalents[name] != nil else { return nil }
        self.arguments = arguments
    }

    /// Returns whether `name` is that of such a command.
    static func isKnown(_ name: Span<UInt8>) -> Bool { names.contains { ASCII.equalsIgnoringCase(name, $0) } }

    private static let names: [StaticString] = [
        "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX", "BLMOVE", "BRPOPLPUSH", "BLMPOP", "BZMPOP",
    ]

    private static let equivalents = [
        "BLPOP": "LPOP", "BRPOP": "RPOP", "BZPOPMIN": "ZPOPMIN", "BZPOPMAX": "ZPOPMAX", "BLMOVE": "LMOVE", "BRPOPLPUSH": "RPOPLPUSH",
        "BLMPOP": "LMPOP", "BZMPOP": "ZMPOP",
    ]

    /// Its first key, as the client has sent it.
    var key: [UInt8] { arguments[name.hasSuffix("MPOP") ? min(3, arguments.count - 1) : 1] }

    /// Returns the command that does at once what was done, according to the server's reply; nil if nothing was.
    func request(for reply: [UInt8]) -> [UInt8]? {
        var reader = ReplyReader()
        guard let value = ReplyValue(reply.span, reader: &reader), let equivalent = Self.equivalents[name] else { return nil }
        if case .error = value { return nil }
        if value == .null { return nil }
        var output: [UInt8] = []
        let word = Array(equivalent.utf8)
        switch name {
        case "BLMOVE", "BRPOPLPUSH": CommandWriter.append([word] + arguments[1..<(arguments.count - 1)], to: &output)
        default:
            guard let elements = value.elements, case .bulkString(let key)? = elements.first else { return nil }
            guard name.hasSuffix("MPOP") else {
                CommandWriter.append([word, key], to: &output)
                break
            }
            let count = elements.last?.elements?.count ?? 1
            let side =
                arguments.first { CommandWord.equals($0, "LEFT") || CommandWord.equals($0, "RIGHT") || CommandWord.equals($0, "MIN") }
                ?? Array("MAX".utf8)
            CommandWriter.append([word, Array("1".utf8), key, side, Array("COUNT".utf8), Array("\(count)".utf8)], to: &output)
        }
        return output
    }
}
