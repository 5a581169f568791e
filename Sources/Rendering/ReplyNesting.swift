import Bytes
import RESP

/// The nesting that renderers support.
public enum ReplyNesting {
    /// Deepest nesting of aggregates. Replies nested deeper are unrenderable, which protects the stack.
    public static let depthMax = 256
}

enum AggregateElements {
    /// This many values; an entry of a map counts as two.
    case counted(Int)
    /// A streamed RESP3 aggregate: values up to its end marker.
    case untilEnd
    /// The reply is malformed, or ends before the aggregate does.
    case broken

    var isBroken: Bool { if case .broken = self { true } else { false } }
}

extension ReplyToken {
    /// Whether this is one of the three forms of nil.
    var isNil: Bool {
        switch self {
        case .nullBulkString, .nullArray, .null: true
        default: false
        }
    }

    /// The elements of the aggregate that this token opens, and whether they are alternating keys and values; nil for a scalar.
    var aggregate: (elements: AggregateElements, isMap: Bool)? {
        switch self {
        case .array(let count), .set(let count), .push(let count): (.counted(count), false)
        case .map(let count): (.counted(count &* 2), true)
        case .streamedArray, .streamedSet: (.untilEnd, false)
        case .streamedMap: (.untilEnd, true)
        default: nil
        }
    }
}

extension ReplyReader {
    /// Returns the next token that is not an attribute. Attributes describe the value after them, and no format shows them.
    mutating func nextValue(in bytes: Span<UInt8>, depth: Int) -> ReplyToken? {
        while let token = next(in: bytes) {
            guard case .attribute(let count) = token else { return token }
            var elements = AggregateElements.counted(count &* 2)
            guard skip(&elements, in: bytes, depth: depth) else { return nil }
        }
        return nil
    }

    /// Returns the next of the remaining `elements`; nil at their end, or if they turn out to be broken.
    mutating func nextElement(of elements: inout AggregateElements, in bytes: Span<UInt8>, depth: Int) -> ReplyToken? {
        if case .counted(let count) = elements {
            if count == 0 { return nil }
            elements = .counted(count &- 1)
        }
        // Use a pattern, because `==` on a token would cost more than everything else here.
        switch (nextValue(in: bytes, depth: depth), elements) {
        case (.aggregateEnd?, .untilEnd): break
        case (.aggregateEnd?, _), (nil, _): elements = .broken
        case (let token?, _): return token
        }
        return nil
    }

    private mutating func skip(_ elements: inout AggregateElements, in bytes: Span<UInt8>, depth: Int) -> Bool {
        guard depth < ReplyNesting.depthMax else { return false }
        while let token = nextElement(of: &elements, in: bytes, depth: depth + 1) {
            if var inner = token.aggregate?.elements {
                guard skip(&inner, in: bytes, depth: depth + 1) else { return false }
            } else if case .streamedString = token, streamedString(in: bytes) == nil {
                return false
            }
        }
        return !elements.isBroken
    }
}
