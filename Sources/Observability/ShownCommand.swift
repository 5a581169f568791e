import Bytes
import RESP

/// What an operator may see of a command: its name and its first key. Any other argument can be a value or a password.
package struct ShownCommand: Sendable, Hashable {
    /// How likely a command is to keep a server busy.
    package enum Cost: Int, Sendable { case constant, ordinary, high, script }

    package static let keyBytesMax = 96
    private static let nameCharactersMax = 32

    package let name: String
    /// It is shown only through ``ShownKey``.
    package let key: String?
    package let cost: Cost
    package let readsOneKey: Bool
    /// Whether the built-in table of commands has it.
    package private(set) var isInTable = false

    package init(_ name: String, key: String? = nil, cost: Cost = .ordinary, readsOneKey: Bool = false) {
        self.readsOneKey = readsOneKey
        self.name = name.prefix(Self.nameCharactersMax).uppercased()
        self.key = key
        self.cost = cost
    }

    /// Returns the cost of a whole request, without a copy.
    package static func cost(of request: Span<UInt8>) -> Cost? {
        guard let frame = RequestScanner.wholeRequest(request, limits: .checkedBefore) else { return nil }
        let name = request.extracting(frame.name)
        return cost(of: name, CommandTable.standard.traits(of: name, second: request.extracting(frame.second)))
    }

    private static func cost(of name: Span<UInt8>, _ traits: CommandTraits) -> Cost {
        let isScript = ASCII.equalsIgnoringCase(name.extracting(first: 4), "EVAL") || ASCII.equalsIgnoringCase(name.extracting(first: 5), "FCALL")
        return isScript
            ? .script : traits.flags.contains(.fast) ? .constant : traits.flags.contains(.write) && traits.firstKey > 0 ? .ordinary : .high
    }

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
        let first = Array(name.utf8)
        let second = Array((words.dropFirst().first ?? "").utf8)
        let traits = CommandTable.standard.traits(of: first.span, second: second.span)
        let cost = Self.cost(of: first.span, traits)
        let place = cost == .script ? (words.count > 2 && (Int(words[2]) ?? 0) > 0 ? 3 : 0) : traits.firstKey
        self.init(
            name, key: place > 0 && place < words.count ? String(words[place].prefix(Self.keyBytesMax)) : nil,
            cost: cost,
            readsOneKey: traits.isReadOnly && traits.firstKey == 1 && traits.lastKey == 1)
        isInTable = traits.isKnown
    }
}
