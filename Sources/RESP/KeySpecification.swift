import Bytes

/// Where some keys of a command are, as a server describes it from Redis 7 on.
///
/// Source: https://redis.io/docs/latest/develop/reference/key-specs/
struct KeySpecification: Sendable, Equatable {
    private enum Beginning: Sendable, Equatable {
        case index(Int)
        /// After the first such word from that place on; from a negative place, the search goes backwards.
        case keyword([UInt8], from: Int)
    }

    private enum Extent: Sendable, Equatable {
        /// A negative `last` counts from the end of the arguments, or of the first `1/limit` of them.
        case range(last: Int, limit: Int)
        /// The number of keys is an argument.
        case counted(count: Int, first: Int)
    }

    private let beginning: Beginning
    private let extent: Extent
    private let step: Int

    /// Nil if it does not tell all of its keys.
    init?(_ reply: ReplyValue) {
        let search = reply["begin_search"]["spec"]
        let keys = reply["find_keys"]["spec"]
        guard reply["flags"].elements?.contains(where: { $0.text == "incomplete" }) != true, let step = keys["keystep"].smallNumber, step > 0
        else { return nil }
        self.step = step
        if let index = search["index"].smallNumber, index > 0 {
            beginning = .index(index)
        } else if let word = search["keyword"].text, let from = search["startfrom"].smallNumber {
            beginning = .keyword(word.utf8.map(ASCII.uppercased), from: from)
        } else {
            return nil
        }
        if let last = keys["lastkey"].smallNumber, let limit = keys["limit"].smallNumber {
            extent = .range(last: last, limit: max(1, limit))
        } else if let count = keys["keynumidx"].smallNumber, let first = keys["firstkey"].smallNumber, count >= 0, first >= 0 {
            extent = .counted(count: count, first: first)
        } else {
            return nil
        }
    }

    /// Whether its keys are at the same places in every call.
    var isFixed: Bool { if case .index = beginning, case .range = extent { true } else { false } }

    /// Returns its keys among `arguments`; nil if the call does not fit it.
    func keys(among arguments: [Range<Int>], in request: Span<UInt8>) -> [Range<Int>]? {
        guard var first = start(among: arguments, in: request) else { return [] }
        let last: Int
        switch extent {
        case .range(let end, let limit): last = end >= 0 ? first + end : first + (arguments.count - first) / limit + end
        case .counted(let place, let offset):
            guard first + place < arguments.count, let count = Decimal.parse(request.extracting(arguments[first + place])),
                (0...Int64(arguments.count)).contains(count)
            else { return nil }
            first += offset
            last = first + (Int(count) - 1) * step
        }
        return last < arguments.count ? stride(from: first, through: last, by: step).map { arguments[$0] } : nil
    }

    private func start(among arguments: [Range<Int>], in request: Span<UInt8>) -> Int? {
        switch beginning {
        case .index(let index): return index
        case .keyword(let word, let from):
            let places = from >= 0 ? stride(from: max(1, from), to: arguments.count, by: 1) : stride(from: arguments.count + from, to: 0, by: -1)
            for place in places where arguments[place].count >= word.count {
                // As in C, a word ends at a NUL.
                let given = [UInt8](request.extracting(arguments[place]).extracting(first: word.count + 1)).prefix { $0 != 0 }
                if given.map(ASCII.uppercased) == word { return place + 1 }
            }
            return nil
        }
    }
}

extension ReplyValue {

    /// An integer with which no sum or product can overflow.
    var smallNumber: Int? { if case .integer(let value) = self { Int16(exactly: value).map(Int.init) } else { nil } }
}
