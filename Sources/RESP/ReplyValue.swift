import Bytes

/// A reply as a tree, for the control plane and for tests. The data plane forwards bytes and builds no trees.
public indirect enum ReplyValue: Sendable, Equatable {
    case simpleString(String)
    case error(String)
    case integer(Int64)
    case bulkString([UInt8])
    case null
    case boolean(Bool)
    /// A double or big number, as written.
    case number(String)
    /// Array, set or push.
    case array([ReplyValue])
    /// Keys and values, alternating.
    case map([ReplyValue])

    /// The text of a simple or bulk string; nil for anything else.
    public var text: String? {
        switch self {
        case .simpleString(let text): text
        case .bulkString(let bytes): String(decoding: bytes, as: UTF8.self)
        default: nil
        }
    }

    /// The elements of an array, or the alternating keys and values of a map; nil for anything else.
    public var elements: [ReplyValue]? {
        switch self {
        case .array(let elements), .map(let elements): elements
        default: nil
        }
    }

    /// The fields of a list of alternating names and values, such as the reply to `SENTINEL MASTER`, which is an array in RESP2
    /// and a map in RESP3.
    public var fields: [String: String]? {
        guard elements != nil else { return nil }
        var fields: [String: String] = [:]
        for (name, value) in pairs {
            if let name = name.text { fields[name] = value.text ?? "" }
        }
        return fields
    }

    /// Reads one complete reply from `bytes`; nil if the bytes are not a reply or are nested deeper than `depthMax`.
    public init?(_ bytes: Span<UInt8>, reader: inout ReplyReader, depthMax: Int = 128) {
        guard let token = reader.next(in: bytes) else { return nil }
        self.init(token, bytes, &reader, depthMax)
    }

    /// Does the same from the start of `bytes`.
    public init?(_ bytes: Span<UInt8>, depthMax: Int = 128) {
        var reader = ReplyReader()
        self.init(bytes, reader: &reader, depthMax: depthMax)
    }

    /// - Parameter depth: how many more levels of aggregates may be nested here.
    private init?(_ first: ReplyToken, _ bytes: Span<UInt8>, _ reader: inout ReplyReader, _ depth: Int) {
        guard depth >= 0 else { return nil }
        var token = first
        func text(_ range: Range<Int>) -> String {
            bytes.extracting(range).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
        }
        func list(_ count: Int) -> [ReplyValue]? {
            guard count == 0 || depth > 0 else { return nil }
            var elements: [ReplyValue] = []
            for _ in 0..<count {
                guard let element = ReplyValue(bytes, reader: &reader, depthMax: depth - 1) else { return nil }
                elements.append(element)
            }
            return elements
        }
        func untilEnd() -> [ReplyValue]? {
            guard depth > 0 else { return nil }
            var elements: [ReplyValue] = []
            while let token = reader.next(in: bytes) {
                if token == .aggregateEnd { return elements }
                guard let element = ReplyValue(token, bytes, &reader, depth - 1) else { return nil }
                elements.append(element)
            }
            return nil
        }
        // Any number of attributes may precede the value; skip them in a loop, not by recursion.
        while case .attribute(let count) = token {
            guard list(2 &* count) != nil, let described = reader.next(in: bytes) else { return nil }
            token = described
        }
        let value: ReplyValue? =
            switch token {
            case .simpleString(let range): .simpleString(text(range))
            case .simpleError(let range), .bulkError(let range): .error(text(range))
            case .integer(let value): .integer(value)
            case .bulkString(let range), .verbatimString(_, let range): .bulkString([UInt8](bytes.extracting(range)))
            case .nullBulkString, .nullArray, .null: .null
            case .boolean(let value): .boolean(value)
            case .double(let range), .bigNumber(let range): .number(text(range))
            case .array(let count), .set(let count), .push(let count): list(count).map(ReplyValue.array)
            case .map(let count): list(2 &* count).map(ReplyValue.map)
            case .streamedArray, .streamedSet: untilEnd().map(ReplyValue.array)
            case .streamedMap: untilEnd().map(ReplyValue.map)
            case .streamedString: reader.streamedString(in: bytes).map(ReplyValue.bulkString)
            case .attribute, .aggregateEnd, .streamedChunk, .streamedStringEnd: nil
            }
        guard let value else { return nil }
        self = value
    }
}
