/// Finds the known name that was most likely meant by a misspelt one.
package enum NearestName {
    /// Longer names are not compared, because the work grows with the product of the lengths.
    private static let lengthMax = 64

    /// Returns the candidate most similar to `name`, if up to a third of the characters differ.
    ///
    /// A name with the right last part but in another section, or in none, also counts as similar. The name's own section comes first.
    package static func find(_ name: String, among candidates: some Sequence<String>) -> String? {
        let all: [String] = Array(candidates)
        let section: ArraySlice<UInt8> = Self.section(of: name)
        return nearest(to: name, among: all.filter { !section.isEmpty && Self.section(of: $0) == section }) ?? nearest(to: name, among: all)
    }

    private static func section(of name: String) -> ArraySlice<UInt8> {
        let bytes: [UInt8] = Array(name.utf8)
        return bytes.dropLast(lastPart(bytes).count)
    }

    private static func nearest(to name: String, among candidates: [String]) -> String? {
        let wanted = Array(name.utf8)
        guard !wanted.isEmpty, wanted.count <= lengthMax else { return nil }
        let wantedLast = lastPart(wanted)
        var best: (name: String, distance: Int)?
        for candidate in candidates {
            let known = Array(candidate.utf8)
            var edits = distance(wanted, known)
            let knownLast = lastPart(known)
            // With a common section, any two short keys look similar, so the last parts must be similar by themselves.
            guard distance(Array(wantedLast), Array(knownLast)) <= max(1, wantedLast.count / 3) else { continue }
            if knownLast.count > 4, knownLast == wantedLast { edits = min(edits, 1) }
            if best.map({ edits < $0.distance }) ?? true { best = (candidate, edits) }
        }
        guard let best, best.distance <= max(1, wanted.count / 3) else { return nil }
        return best.name
    }

    private static func lastPart(_ name: [UInt8]) -> ArraySlice<UInt8> {
        name.lastIndex(of: UInt8(ascii: ".")).map { name[($0 + 1)...] } ?? name[...]
    }

    /// Returns the number of insertions, deletions, replacements and swaps of neighbours that turn `left` into `right`.
    private static func distance(_ left: [UInt8], _ right: [UInt8]) -> Int {
        var beforeLast = [Int](repeating: 0, count: right.count + 1)
        var last = Array(0...right.count)
        for row in 0..<left.count {
            var current = [row + 1]
            current.reserveCapacity(right.count + 1)
            for column in 0..<right.count {
                let replaced = last[column] + (left[row] == right[column] ? 0 : 1)
                var edits = min(replaced, last[column + 1] + 1, current[column] + 1)
                if row > 0, column > 0, left[row] == right[column - 1], left[row - 1] == right[column] {
                    edits = min(edits, beforeLast[column - 1] + 1)
                }
                current.append(edits)
            }
            beforeLast = last
            last = current
        }
        return last[right.count]
    }
}
