import Bytes

/// The keys of commands whose options name further keys.
enum MovableKeys {
    /// Returns the places of the keys among `arguments`; nil for commands without such options.
    ///
    /// - Parameter withPatterns: whether the patterns of SORT, which stand for keys, count as well.
    static func all(_ arguments: [Range<Int>], in request: Span<UInt8>, withPatterns: Bool) -> [Range<Int>]? {
        let name = request.extracting(arguments[0])
        guard arguments.count > 1 else { return nil }
        // SORT_RO knows no STORE, and refuses it.
        let isReadOnly = ASCII.equalsIgnoringCase(name, "SORT_RO")
        if isReadOnly || ASCII.equalsIgnoringCase(name, "SORT") { return sort(arguments, request, withPatterns, mayStore: !isReadOnly) }
        if ASCII.equalsIgnoringCase(name, "GEORADIUS") || ASCII.equalsIgnoringCase(name, "GEORADIUSBYMEMBER") { return radius(arguments, request) }
        if ASCII.equalsIgnoringCase(name, "MIGRATE") { return migrate(arguments, request) }
        if ASCII.equalsIgnoringCase(name, "DEBUG"), arguments.count > 2, CommandWord.equals(request.extracting(arguments[1]), "OBJECT") {
            return [arguments[2]]
        }
        if ASCII.equalsIgnoringCase(name, "MSETEX") { return pairs(arguments, request) }
        return nil
    }

    /// Of several STORE, the last one counts. Source: https://redis.io/docs/latest/commands/sort/
    private static func sort(_ arguments: [Range<Int>], _ request: Span<UInt8>, _ withPatterns: Bool, mayStore: Bool) -> [Range<Int>] {
        var keys = [arguments[1]]
        var target: Range<Int>?
        var index = 2
        while index < arguments.count {
            let word = request.extracting(arguments[index])
            if CommandWord.equals(word, "LIMIT") {
                index += 2
            } else if index + 1 < arguments.count {
                if mayStore, CommandWord.equals(word, "STORE") {
                    index += 1
                    target = arguments[index]
                } else if CommandWord.equals(word, "BY") || CommandWord.equals(word, "GET") {
                    index += 1
                    // Without an asterisk, it is no name of a key.
                    let isPattern = ByteSearch.firstIndex(of: UInt8(ascii: "*"), in: request.extracting(arguments[index])) != nil
                    if withPatterns, isPattern { keys.append(arguments[index]) }
                }
            }
            index += 1
        }
        return keys + (target.map { [$0] } ?? [])
    }

    private static func radius(_ arguments: [Range<Int>], _ request: Span<UInt8>) -> [Range<Int>] {
        var target: Range<Int>?
        var index = 5
        while index + 1 < arguments.count {
            let word = request.extracting(arguments[index])
            if CommandWord.equals(word, "STORE") || CommandWord.equals(word, "STOREDIST") {
                index += 1
                target = arguments[index]
            }
            index += 1
        }
        return [arguments[1]] + (target.map { [$0] } ?? [])
    }

    /// The key is empty if several follow KEYS. Source: https://redis.io/docs/latest/commands/migrate/
    private static func migrate(_ arguments: [Range<Int>], _ request: Span<UInt8>) -> [Range<Int>]? {
        guard arguments.count > 3 else { return nil }
        guard arguments[3].isEmpty else { return [arguments[3]] }
        var index = 6
        while index < arguments.count {
            let word = request.extracting(arguments[index])
            if CommandWord.equals(word, "KEYS") { return Array(arguments[(index + 1)...]) }
            index += CommandWord.equals(word, "AUTH") ? 2 : CommandWord.equals(word, "AUTH2") ? 3 : 1
        }
        return []
    }

    /// `MSETEX numkeys key value …`
    private static func pairs(_ arguments: [Range<Int>], _ request: Span<UInt8>) -> [Range<Int>]? {
        guard let count = Decimal.parse(request.extracting(arguments[1])), count > 0, count <= (arguments.count - 2) / 2 else { return nil }
        return stride(from: 2, to: 2 + 2 * Int(count), by: 2).map { arguments[$0] }
    }
}
