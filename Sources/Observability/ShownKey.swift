/// What an operator may see of a key's name, which can contain a session's id or another token.
///
/// Tokens come in any alphabet, so it is words that are recognized. A long stretch of anything else is cut.
package enum ShownKey {
    /// Stands for every key with `admin.hide_keys`.
    package static let hidden = "(hidden)"

    /// A token has at least this length, and so many characters that belong to no word.
    private static let tokenLengthMin = 16
    private static let randomCountMin = 10
    private static let keptLength = 4
    private static let beginningLengthMax = 24
    private static let wordLengths = 3...15
    private static let consonantRunMax = 4
    private static let separators = Set(":_-./|{} ".unicodeScalars)

    private typealias Piece = ArraySlice<Unicode.Scalar>

    /// Returns the key with each token cut to its first characters.
    package static func masked(_ key: String) -> String {
        var characters = Array(key.unicodeScalars)
        // Of a token at the end of a long key, only a part has been read.
        let cutEnd = key.utf8.count >= ShownCommand.keyBytesMax ? characters.count : nil
        for pieces in stretches(in: characters).reversed() {
            guard let start = pieces.first?.startIndex, let end = pieces.last?.endIndex, end - start > keptLength else { continue }
            let isLong = end - start >= tokenLengthMin && pieces.joined().count >= randomCountMin
            let isBinary = pieces.joined().contains("\u{FFFD}")
            if isLong || isBinary || end == cutEnd { characters.replaceSubrange(start + keptLength..<end, with: "…".unicodeScalars) }
        }
        return String(String.UnicodeScalarView(characters))
    }

    /// Returns the beginning of a key, up to the first digit or token: it tells what the key is for, not whose it is.
    package static func beginning(_ key: String) -> String {
        let beginning = masked(key).prefix(beginningLengthMax).prefix { !$0.isNumber && $0 != "…" }
        return beginning == key ? key : beginning + "…"
    }

    /// Groups the pieces that are no words. Only a word beside a colon ends a group, because a token can contain a word by chance.
    private static func stretches(in key: [Unicode.Scalar]) -> [[Piece]] {
        var all: [[Piece]] = [[]]
        for piece in key.split(whereSeparator: separators.contains) {
            if !consistsOfWords(piece) {
                all[all.count - 1].append(piece)
            } else if key[..<piece.startIndex].last == ":" || key[piece.endIndex...].first == ":" {
                all.append([])
            }
        }
        return all
    }

    /// Accepts `cart`, `CART` and `shoppingCart`.
    private static func consistsOfWords(_ piece: Piece) -> Bool {
        guard piece.allSatisfy({ $0.isASCII && $0.properties.isAlphabetic }) else { return false }
        if piece.allSatisfy(\.properties.isUppercase) { return isWord(piece) }
        let capitals = piece.indices.dropFirst().filter { piece[$0].properties.isUppercase }
        return zip([piece.startIndex] + capitals, capitals + [piece.endIndex]).allSatisfy { isWord(piece[$0..<$1]) }
    }

    private static func isWord(_ letters: Piece) -> Bool {
        let consonantRuns = letters.split(omittingEmptySubsequences: false) { "aeiouyAEIOUY".unicodeScalars.contains($0) }
        return wordLengths.contains(letters.count) && consonantRuns.count > 1 && consonantRuns.allSatisfy { $0.count <= consonantRunMax }
    }
}
