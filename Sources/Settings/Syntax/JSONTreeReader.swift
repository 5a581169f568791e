import Bytes
import Rendering

/// Builds trees with places from JSON values that follow each other.
struct JSONTreeReader {
    private let limits: ParsedDocument.Limits
    private var scanner = JSONScanner(replacesHalves: true)
    private var nodeCount = 0
    private var problems: [YAMLError] = []
    /// The last place that was asked for, from which the next one is counted.
    private var cursor: (offset: Int, line: Int, column: Int)

    static func read(_ bytes: [UInt8], _ limits: ParsedDocument.Limits, firstLine: Int = 1) throws(YAMLError) -> [ParsedDocument] {
        var reader = JSONTreeReader(limits: limits, cursor: (0, firstLine, 1))
        let text = bytes.span
        do throws(JSONProblem) { return try reader.documents(in: text) } catch {
            let place = reader.place(of: error.offset, in: text)
            let cause = InputText.invisible(in: ParsedDocument.line(place.line - firstLine, of: bytes)).map { "; the line holds \($0)" }
            let isComment = bytes.indices.contains(error.offset) && "/#".utf8.contains(bytes[error.offset])
            throw YAMLError(place: place, message: "invalid JSON: " + (isComment ? "JSON allows no comments" : "\(error.reason)\(cause ?? "")"))
        }
    }

    private mutating func documents(in text: Span<UInt8>) throws(JSONProblem) -> [ParsedDocument] {
        var documents: [ParsedDocument] = []
        repeat {
            let before = nodeCount
            let root = try node(in: text, depth: 0, path: "")
            documents.append(ParsedDocument(root: root, problems: problems, nodeCount: nodeCount - before, isJSON: true))
            problems = []
        } while documents.count < limits.documents && scanner.peek(in: text) == UInt8(ascii: "{")
        try scanner.end(in: text)
        return documents
    }

    private mutating func node(in text: Span<UInt8>, depth: Int, path: String) throws(JSONProblem) -> YAMLNode {
        guard let first = scanner.peek(in: text) else { throw problem("the JSON ends early") }
        nodeCount += 1
        guard nodeCount <= limits.nodes else { throw problem("the text has too many values") }
        guard depth < limits.depth else { throw problem("the text nests too deep") }
        let place = place(of: scanner.index, in: text)
        let content: YAMLNode.Content
        if scanner.take(UInt8(ascii: "{"), in: text) {
            content = .mapping(try entries(in: text, depth: depth, path: path))
        } else if scanner.take(UInt8(ascii: "["), in: text) {
            content = .sequence(try items(in: text, depth: depth, path: path))
        } else if first == UInt8(ascii: "\"") {
            content = .scalar(try string(in: text))
        } else {
            let range = "tfn".utf8.contains(first) ? try scanner.word(in: text) : try scanner.number(in: text)
            content = first == UInt8(ascii: "n") ? .null : .scalar(String(decoding: [UInt8](text.extracting(range)), as: UTF8.self))
        }
        return YAMLNode(content: content, place: place)
    }

    private mutating func items(in text: Span<UInt8>, depth: Int, path: String) throws(JSONProblem) -> [YAMLNode] {
        if scanner.take(UInt8(ascii: "]"), in: text) { return [] }
        var items: [YAMLNode] = []
        repeat { items.append(try node(in: text, depth: depth + 1, path: path)) } while scanner.take(UInt8(ascii: ","), in: text)
        try scanner.close(with: UInt8(ascii: "]"), in: text)
        return items
    }

    private mutating func entries(in text: Span<UInt8>, depth: Int, path: String) throws(JSONProblem) -> [YAMLNode.Entry] {
        if scanner.take(UInt8(ascii: "}"), in: text) { return [] }
        var entries = YAMLEntries()
        repeat {
            guard scanner.peek(in: text) == UInt8(ascii: "\"") else { throw problem("a member begins with its name in double quotes") }
            let keyPlace = place(of: scanner.index, in: text)
            let key = try string(in: text)
            guard scanner.take(UInt8(ascii: ":"), in: text) else { throw problem("a colon is missing") }
            let full = path.isEmpty ? key : path + "." + key
            let value = try node(in: text, depth: depth + 1, path: full)
            if let duplicate = entries.add(YAMLNode.Entry(key: key, keyPlace: keyPlace, value: value), path: full) { problems.append(duplicate) }
        } while scanner.take(UInt8(ascii: ","), in: text)
        try scanner.close(with: UInt8(ascii: "}"), in: text)
        return entries.all
    }

    private mutating func string(in text: Span<UInt8>) throws(JSONProblem) -> String {
        var bytes: [UInt8] = []
        try scanner.appendString(in: text, to: &bytes)
        return String(decoding: bytes, as: UTF8.self)
    }

    private mutating func place(of offset: Int, in text: Span<UInt8>) -> YAMLPlace {
        while cursor.offset < min(offset, text.count) {
            let byte = text[cursor.offset]
            cursor.offset += 1
            if byte == ASCII.lineFeed {
                (cursor.line, cursor.column) = (cursor.line + 1, 1)
            } else if !UTF8.isContinuation(byte) {
                cursor.column += 1
            }
        }
        return YAMLPlace(line: cursor.line, column: cursor.column)
    }

    private func problem(_ reason: StaticString) -> JSONProblem { JSONProblem(offset: scanner.index, reason: reason) }
}
