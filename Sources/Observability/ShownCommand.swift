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
        guard case .array(var left)? = reader.next(in: request) else { return nil }
        func nextWord() -> Range<Int>? {
            left -= 1
            return left >= 0 ? reader.nextBulkString(in: request) : nil
        }
        guard let name = nextWord() else { return nil }
        let second = nextWord()
        let third = nextWord()
        let fourth = nextWord()
        let traits = CommandTable.standard.traits(of: request.extracting(name), second: request.extracting(second ?? 0..<0))
        cost = Self.cost(of: request.extracting(name), traits)
        var place = traits.firstKey
        if cost == .script {
            let keyCount = third.flatMap { Decimal.parse(request.extracting($0)) } ?? 0
            place = keyCount > 0 ? 3 : 0
        }
        let keyRange = place == 1 ? second : place == 2 ? third : place == 3 ? fourth : nil
        self.name = Self.text(request.extracting(name).extracting(first: Self.nameCharactersMax)).uppercased()
        key = keyRange.map { Self.text(request.extracting($0).extracting(first: Self.keyBytesMax)) }
        readsOneKey = traits.isReadOnly && traits.firstKey == 1 && traits.lastKey == 1
        isInTable = traits.isKnown
    }

    /// - Parameter words: a command's name and its first arguments.
    package init?(words: [String]) {
        let request = CommandWriter.encode(words.map { Array($0.utf8) })
        self.init(request.span)
    }

    private static func text(_ bytes: Span<UInt8>) -> String { bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}
