import Bytes
import RESP

extension ShownCommand {
    private static let scriptCalls: Set = ["EVAL", "EVAL_RO", "EVALSHA", "EVALSHA_RO", "FCALL", "FCALL_RO"]

    /// Reads the beginning of a request; nil if it has no name.
    package init?(_ request: Span<UInt8>) {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return nil }
        var words: [String] = []
        while words.count < min(count, 4), case .bulkString(let range)? = reader.next(in: request) {
            words.append(String(decoding: [UInt8](request.extracting(range.prefix(Self.keyBytesMax))), as: UTF8.self))
        }
        self.init(words: words)
    }

    /// - Parameter words: a command's name and its first arguments.
    package init?(words: [String]) {
        guard let name = words.first?.uppercased() else { return nil }
        let (first, second) = (Array(name.utf8), Array((words.dropFirst().first ?? "").utf8))
        let traits = CommandTable.standard.traits(of: first.span, second: second.span)
        let isScript = Self.scriptCalls.contains(name)
        let place = isScript ? (words.count > 2 && (Int(words[2]) ?? 0) > 0 ? 3 : 0) : traits.firstKey
        let isWriteOfKey = traits.flags.contains(.write) && traits.firstKey > 0
        self.init(
            name, key: place > 0 && place < words.count ? String(words[place].prefix(Self.keyBytesMax)) : nil,
            cost: isScript ? .script : traits.flags.contains(.fast) ? .constant : isWriteOfKey ? .ordinary : .high,
            readsOneKey: traits.isReadOnly && traits.firstKey == 1 && traits.lastKey == 1)
    }
}
