import Bytes

/// Finds the keys among the arguments of a request.
public enum CommandKeys {
    /// How far to look for keys.
    public enum Scope: Sendable {
        /// Not into options. Commands whose options can name keys then count as unknown.
        case arguments
        case options
        /// The same, with the patterns of SORT, which stand for keys.
        case patterns
    }

    /// Returns the places of the keys in `request`, a complete array of bulk strings. Nil if they cannot be determined: for
    /// commands that the table does not contain, and for those whose key positions only the command itself knows.
    public static func all(of request: Span<UInt8>, in scope: Scope = .arguments, _ table: CommandTable = .standard) -> [Range<Int>]? {
        guard let arguments = places(of: request), let name = arguments.first else { return nil }
        let second = arguments.count > 1 ? request.extracting(arguments[1]) : Span()
        guard let place = table.place(of: request.extracting(name), second: second) else { return nil }
        let traits = table[place]
        if traits.flags.contains(.learned), traits.flags.contains(.movableKeys) {
            guard let specifications = table.specifications[place] else { return nil }
            var keys: [Range<Int>] = []
            for specification in specifications {
                guard let more = specification.keys(among: arguments, in: request) else { return nil }
                keys += more
            }
            return keys
        }
        if let numbered = numbered(request.extracting(name)) { return counted(arguments, request, numbered) }
        if ASCII.equalsIgnoringCase(request.extracting(name), "XREAD") || ASCII.equalsIgnoringCase(request.extracting(name), "XREADGROUP") {
            return streams(arguments, request)
        }
        if scope != .arguments, let own = MovableKeys.all(arguments, in: request, withPatterns: scope == .patterns) { return own }
        if traits.flags.contains(.movableKeys) { return nil }
        guard traits.firstKey > 0 else { return [] }
        let last = traits.lastKey < 0 ? arguments.count + traits.lastKey : traits.lastKey
        if last == traits.firstKey, last < arguments.count { return [arguments[last]] }
        return stride(from: traits.firstKey, through: min(last, arguments.count - 1), by: max(1, traits.keyStep)).map { arguments[$0] }
    }

    /// Returns the position of the argument that gives the number of keys, which follow it, and the position of one more key, if
    /// any. Nil for commands without such an argument.
    public static func numbered(_ name: Span<UInt8>) -> (count: Int, other: Int?)? {
        for (word, count, other) in numberedCommands where ASCII.equalsIgnoringCase(name, word) { return (count, other) }
        return nil
    }

    private static let numberedCommands: [(StaticString, Int, Int?)] = [
        ("EVAL", 2, nil), ("EVALSHA", 2, nil), ("EVAL_RO", 2, nil), ("EVALSHA_RO", 2, nil), ("FCALL", 2, nil), ("FCALL_RO", 2, nil),
        ("ZUNIONSTORE", 2, 1), ("ZINTERSTORE", 2, 1), ("ZDIFFSTORE", 2, 1), ("ZUNION", 1, nil), ("ZINTER", 1, nil), ("ZDIFF", 1, nil),
        ("CMS.MERGE", 2, 1), ("TDIGEST.MERGE", 2, 1), ("ZINTERCARD", 1, nil), ("SINTERCARD", 1, nil), ("LMPOP", 1, nil), ("ZMPOP", 1, nil),
        ("BLMPOP", 2, nil), ("BZMPOP", 2, nil), ("SDIFFCARD", 1, nil), ("SUNIONCARD", 1, nil),
    ]

    private static func counted(_ arguments: [Range<Int>], _ request: Span<UInt8>, _ places: (count: Int, other: Int?)) -> [Range<Int>]? {
        guard places.count < arguments.count, let number = Decimal.parse(request.extracting(arguments[places.count])),
            number >= 0, number <= arguments.count - places.count - 1
        else { return nil }
        var keys = Array(arguments[(places.count + 1)..<(places.count + 1 + Int(number))])
        if let other = places.other { keys.append(arguments[other]) }
        return keys
    }

    /// Returns the keys, which follow STREAMS. The same number of ids follows them.
    private static func streams(_ arguments: [Range<Int>], _ request: Span<UInt8>) -> [Range<Int>]? {
        // Skip the options with their values: a group may itself be named STREAMS.
        var word = 1
        while word < arguments.count, let valueCount = StreamReadOptions.valueCount(of: request.extracting(arguments[word])) {
            word += 1 + valueCount
        }
        guard word < arguments.count else { return nil }
        let count = arguments.count - word - 1
        return count > 0 && count % 2 == 0 ? Array(arguments[(word + 1)..<(word + 1 + count / 2)]) : nil
    }

    private static func places(of request: Span<UInt8>) -> [Range<Int>]? {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return nil }
        var places: [Range<Int>] = []
        places.reserveCapacity(min(count, request.count))
        for _ in 0..<count {
            guard let range = reader.nextBulkString(in: request) else { return nil }
            places.append(range)
        }
        return places
    }
}
