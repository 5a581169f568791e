import FoundationEssentials

/// An object of a report in JSON. A nil value is `null`, which a synthesised encoding would leave out.
package struct JSONObject: Encodable, ExpressibleByDictionaryLiteral {
    private struct Member: Encodable {
        let value: any Encodable

        func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
    }

    package var members: [String: any Encodable] = [:]

    package init(dictionaryLiteral members: (String, any Encodable)...) { self.init(members) }

    package init(_ members: some Sequence<(String, any Encodable)>) { add(members) }

    package mutating func add(_ other: JSONObject) { add(other.members.map { ($0, $1) }) }

    private mutating func add(_ more: some Sequence<(String, any Encodable)>) { members.merge(more) { _, last in last } }

    package func encode(to encoder: any Encoder) throws { try members.mapValues(Member.init).encode(to: encoder) }

    package var line: String {
        let encoder: JSONEncoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        // Only a floating-point number can fail, and reports have none.
        return String(decoding: (try? encoder.encode(self)) ?? Data(), as: UTF8.self) + "\n"
    }
}
