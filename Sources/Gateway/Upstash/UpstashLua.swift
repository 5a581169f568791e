import Bytes

/// Removes from Lua what only Upstash's server understands. Lines stay where they are, so that errors refer to the right ones.
///
/// Source: https://upstash.com/docs/redis/features/key-locking
enum UpstashLua {
    private static let lockingFlag: [UInt8] = Array("allow-key-locking".utf8)
    private static let comma: UInt8 = UInt8(ascii: ",")

    /// Returns a script without the flag `allow-key-locking` and the option `script_name` in its first line; nil if it has neither. If
    /// nothing else is left of that line, it becomes empty.
    static func script(_ script: [UInt8]) -> [UInt8]? {
        guard script.starts(with: "#!lua".utf8) else { return nil }
        let end: Int = script.firstIndex { $0 == ASCII.lineFeed || $0 == ASCII.carriageReturn } ?? script.count
        var kept: [[UInt8]] = []
        var isFound: Bool = false
        for word in script[..<end].split(separator: ASCII.space) {
            if word.starts(with: "script_name=".utf8) {
                isFound = true
            } else if word.starts(with: "flags=".utf8) {
                let flags: [[UInt8]] = word.dropFirst(6).split(separator: comma, omittingEmptySubsequences: false).map(Array.init)
                let others: [[UInt8]] = flags.filter { $0 != lockingFlag }
                isFound = isFound || others.count < flags.count
                if !others.isEmpty { kept.append(Array("flags=".utf8) + Array(others.joined(separator: [comma]))) }
            } else {
                kept.append(Array(word))
            }
        }
        guard isFound else { return nil }
        let line: [UInt8] = kept.count > 1 ? Array(kept.joined(separator: [ASCII.space])) : []
        return line + script[end...]
    }

    /// Returns a library of functions without that flag in its lists of flags, such as `{'no-writes', 'allow-key-locking'}`; nil if none has it.
    static func library(_ library: [UInt8]) -> [UInt8]? {
        var result: [UInt8] = library
        for start in library.indices where library[start] == UInt8(ascii: "{") {
            for place in lockingFlags(inListAt: start, of: library) {
                for index in place where library[index] != ASCII.lineFeed { result[index] = ASCII.space }
            }
        }
        return result == library ? nil : result
    }

    /// Returns the places of the flag, each with the separator after it; none unless the table at `start` is a list of quoted flags.
    private static func lockingFlags(inListAt start: Int, of lua: [UInt8]) -> [Range<Int>] {
        var places: [Range<Int>] = []
        var rest: ArraySlice<UInt8> = lua[(start + 1)...].drop(while: isBlank)
        while let quote: UInt8 = rest.first, quote == UInt8(ascii: "'") || quote == UInt8(ascii: "\"") {
            let flag: ArraySlice<UInt8> = rest.dropFirst().prefix { $0 == UInt8(ascii: "-") || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
            guard lua[flag.endIndex...].first == quote else { return [] }
            var after: ArraySlice<UInt8> = lua[(flag.endIndex + 1)...].drop(while: isBlank)
            if after.first == comma || after.first == UInt8(ascii: ";") { after = after.dropFirst() }
            if flag.elementsEqual(lockingFlag) { places.append(rest.startIndex..<after.startIndex) }
            rest = after.drop(while: isBlank)
        }
        return rest.first == UInt8(ascii: "}") ? places : []
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte <= ASCII.space }
}
