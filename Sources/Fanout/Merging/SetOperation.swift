/// What is computed from the elements that several nodes have.
public enum SetOperation: Sendable, Equatable {
    case union, intersection
    /// How many elements all have, up to `limit`; 0 for no limit.
    case intersectionCount(limit: Int)
    /// The elements that only the first reply has. They may come with scores, the others' do not.
    case difference(hasScores: Bool)

    /// Returns the reply that a server with all keys would give.
    func result(of replies: [[UInt8]]) -> [UInt8] {
        guard let first = replies.first else { return ReplyMerge.list([]) }
        let own = ReplyMerge.elements(first)
        let others = replies.dropFirst().map(ReplyMerge.elements)
        var elements: [ArraySlice<UInt8>]
        switch self {
        case .union:
            var seen: Set<ArraySlice<UInt8>> = []
            elements = ([own] + others).joined().filter { seen.insert($0).inserted }
        case .intersection, .intersectionCount:
            let sets = others.map(Set.init)
            elements = own.filter { element in sets.allSatisfy { $0.contains(element) } }
        case .difference(let hasScores):
            let excluded = Set(others.joined())
            elements = hasScores ? Self.scored(own, excluding: excluded) : own.filter { !excluded.contains($0) }
        }
        if case .intersectionCount(let limit) = self {
            return Array(":\(limit > 0 ? min(limit, elements.count) : elements.count)\r\n".utf8)
        }
        var reply = ReplyMerge.list(elements)
        // RESP3 has a type of its own for sets.
        reply[0] = first[0]
        return reply
    }

    private static func scored(_ elements: [ArraySlice<UInt8>], excluding excluded: Set<ArraySlice<UInt8>>) -> [ArraySlice<UInt8>] {
        // RESP3 has an array for each element with its score, RESP2 one after the other.
        if elements.first?.first == UInt8(ascii: "*") {
            return elements.filter { pair in ReplyMerge.elements(Array(pair)).first.map { !excluded.contains($0) } ?? false }
        }
        return stride(from: 0, to: elements.count - 1, by: 2).flatMap { excluded.contains(elements[$0]) ? [] : [elements[$0], elements[$0 + 1]] }
    }
}
