/// The glob patterns of KEYS and PSUBSCRIBE: `?`, `*`, `[a-z]`, `[^a]`, and `\` to escape a character.
/// Source: https://redis.io/docs/latest/commands/keys/
public enum GlobPattern {
    /// Returns whether the whole `text` matches. Takes at most time proportional to the product of both lengths.
    public static func matches(_ pattern: Span<UInt8>, _ text: Span<UInt8>) -> Bool {
        var place = 0
        var index = 0
        // Where to retry if the part after the last `*` does not match: one byte further on each time.
        var retryPlace = -1
        var retryIndex = 0
        while true {
            if place < pattern.count, pattern[place] == UInt8(ascii: "*") {
                place &+= 1
                retryPlace = place
                retryIndex = index
                continue
            }
            if index == text.count, place == pattern.count { return true }
            if index < text.count, place < pattern.count, let next = step(pattern, place, text[index]) {
                place = next
                index &+= 1
                continue
            }
            guard retryPlace >= 0, retryIndex < text.count else { return false }
            retryIndex &+= 1
            place = retryPlace
            index = retryIndex
        }
    }

    /// Returns the position after the pattern element at `place` if it matches `byte`; otherwise nil.
    private static func step(_ pattern: Span<UInt8>, _ place: Int, _ byte: UInt8) -> Int? {
        switch pattern[place] {
        case UInt8(ascii: "?"): return place &+ 1
        case UInt8(ascii: "["): return set(pattern, place &+ 1, byte)
        case UInt8(ascii: "\\") where place &+ 1 < pattern.count: return pattern[place &+ 1] == byte ? place &+ 2 : nil
        default: return pattern[place] == byte ? place &+ 1 : nil
        }
    }

    /// Does the same for a set whose opening bracket has been read. A set without a closing bracket extends to the end of the
    /// pattern.
    private static func set(_ pattern: Span<UInt8>, _ start: Int, _ byte: UInt8) -> Int? {
        var place = start
        var isNegated = false
        if place < pattern.count, pattern[place] == UInt8(ascii: "^") {
            isNegated = true
            place &+= 1
        }
        var isMember = false
        while place < pattern.count, pattern[place] != UInt8(ascii: "]") {
            if pattern[place] == UInt8(ascii: "\\"), place &+ 1 < pattern.count {
                if pattern[place &+ 1] == byte { isMember = true }
                place &+= 2
            } else if place &+ 2 < pattern.count, pattern[place &+ 1] == UInt8(ascii: "-"), pattern[place &+ 2] != UInt8(ascii: "]") {
                let (low, high) = (min(pattern[place], pattern[place &+ 2]), max(pattern[place], pattern[place &+ 2]))
                if byte >= low, byte <= high { isMember = true }
                place &+= 3
            } else {
                if pattern[place] == byte { isMember = true }
                place &+= 1
            }
        }
        let end = place < pattern.count ? place &+ 1 : place
        return isMember != isNegated ? end : nil
    }

    /// Returns a text that `pattern` is likely to match, and that a narrower pattern is not.
    public static func sample(of pattern: [UInt8]) -> [UInt8] {
        let filler: UInt8 = UInt8(ascii: "^")
        var sample: [UInt8] = []
        var rest: ArraySlice<UInt8> = pattern[...]
        while let byte = rest.popFirst() {
            switch byte {
            case UInt8(ascii: "*"), UInt8(ascii: "?"): sample.append(filler)
            case UInt8(ascii: "\\"): sample.append(rest.popFirst() ?? byte)
            case UInt8(ascii: "["):
                // A negated class begins with the filler.
                sample.append(rest.first ?? filler)
                rest = rest.drop { $0 != UInt8(ascii: "]") }.dropFirst()
            default: sample.append(byte)
            }
        }
        return sample
    }
}
