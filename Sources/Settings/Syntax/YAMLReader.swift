import Bytes
import CYAML

/// Builds trees with places from YAML, using libyaml's events.
///
/// An alias shares the tree of its anchor, so reading it costs nothing; it is counted as what it stands for, because others walk through it.
/// Source of merge keys: https://yaml.org/type/merge.html
struct YAMLReader: ~Copyable {
    private struct Anchor {
        let node: YAMLNode
        /// Its number of values, of which a long text counts as several.
        let weight: Int
        let height: Int
    }

    private static let standardTags = ["str", "int", "float", "bool", "map", "seq", "merge"].map { "tag:yaml.org,2002:" + $0 }
    private static let bytesPerWeight = 64

    private let text: [UInt8]
    private let firstLine: Int
    private let limits: ParsedDocument.Limits
    /// On the heap, because libyaml keeps the parser's address in it.
    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private var anchors: [String: Anchor] = [:]
    private var problems: [YAMLError] = []
    private var nodeCount = 0
    /// The weight of all that was read, and of the aliases in it.
    private var weight = 0
    private var aliasedWeight = 0
    /// The greatest depth within the value that is being read.
    private var deepest = 0

    /// Returns the documents that are not empty.
    static func read(_ text: [UInt8], _ limits: ParsedDocument.Limits, firstLine: Int) throws(YAMLError) -> [ParsedDocument] {
        guard !text.isEmpty else { return [] }
        guard var reader = YAMLReader(text, limits, firstLine: firstLine) else {
            throw YAMLError(place: YAMLPlace(line: firstLine, column: 1), message: "no memory for reading YAML")
        }
        // libyaml reads the bytes while events are requested, so all of that must happen while they are pinned.
        let result = text.withUnsafeBufferPointer { input -> Result<[ParsedDocument], YAMLError> in
            yaml_parser_set_input_string(reader.parser, input.baseAddress, input.count)
            do throws(YAMLError) { return .success(try reader.documents()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    private init?(_ text: [UInt8], _ limits: ParsedDocument.Limits, firstLine: Int) {
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        guard yaml_parser_initialize(parser) == 1 else {
            parser.deallocate()
            return nil
        }
        (self.text, self.limits, self.firstLine, self.parser) = (text, limits, firstLine, parser)
    }

    deinit {
        yaml_parser_delete(parser)
        parser.deallocate()
    }

    private mutating func documents() throws(YAMLError) -> [ParsedDocument] {
        var documents: [ParsedDocument] = []
        var start = YAMLPlace(line: firstLine, column: 1)
        while true {
            let next = try event()
            switch next.kind {
            case .streamStart, .documentEnd: continue
            case .streamEnd: return documents
            case .documentStart: (start, anchors, problems) = (next.place, [:], [])
            default:
                let before = nodeCount + aliasedWeight
                let root = try node(next, depth: 0, path: "")
                guard root.content != .null else { continue }
                guard documents.count < limits.documents else {
                    throw YAMLError(place: start, message: limits.documents == 1 ? "only one document is read" : "too many documents")
                }
                documents.append(ParsedDocument(root: root, problems: problems, nodeCount: nodeCount + aliasedWeight - before, isJSON: false))
            }
        }
    }

    private mutating func node(_ event: YAMLEvent, depth: Int, path: String) throws(YAMLError) -> YAMLNode {
        if case .alias(let name) = event.kind { return try alias(name, event.place, depth: depth, path: path) }
        nodeCount += 1
        guard nodeCount <= limits.nodes else { throw YAMLError(place: event.place, message: "more than \(limits.nodes) values") }
        let (weightBefore, deepestBefore) = (weight, deepest)
        deepest = 0
        try reach(depth, event.place, path: path)
        if let tag = event.tag, !Self.standardTags.contains(tag) {
            problems.append(YAMLError(place: event.place, key: path, message: "tags are not supported; a text that begins with ! needs quotes"))
        }
        let node = YAMLNode(content: try content(event, depth: depth, path: path), place: event.place)
        weight += 1 + (node.text?.utf8.count ?? 0) / Self.bytesPerWeight
        if let name = event.anchor { anchors[name] = Anchor(node: node, weight: weight - weightBefore, height: deepest - depth) }
        deepest = max(deepest, deepestBefore)
        return node
    }

    private mutating func reach(_ depth: Int, _ place: YAMLPlace, path: String) throws(YAMLError) {
        guard depth < limits.depth else { throw YAMLError(place: place, key: path, message: "nested deeper than \(limits.depth) levels") }
        deepest = max(deepest, depth)
    }

    private mutating func alias(_ name: String, _ place: YAMLPlace, depth: Int, path: String) throws(YAMLError) -> YAMLNode {
        // The name is not shown: it may be a password that begins with a star.
        guard let anchor = anchors[name] else {
            throw YAMLError(place: place, key: path, message: "an alias without an anchor before it; a text that begins with * needs quotes")
        }
        weight += anchor.weight
        aliasedWeight += anchor.weight
        guard aliasedWeight <= limits.aliasedNodes else {
            throw YAMLError(place: place, key: path, message: "aliases stand for more than \(limits.aliasedNodes) values; use fewer of them")
        }
        try reach(depth + anchor.height, place, path: path)
        return YAMLNode(content: anchor.node.content, place: place)
    }

    private mutating func content(_ event: YAMLEvent, depth: Int, path: String) throws(YAMLError) -> YAMLNode.Content {
        switch event.kind {
        case .scalar(let text, let isPlain):
            if isPlain { noteInvisibles(in: text, event.place, path: path) }
            return isPlain && event.tag == nil && (text.isEmpty || text == "~" || text == "null") ? .null : .scalar(text)
        case .sequenceStart:
            var items: [YAMLNode] = []
            while true {
                let next = try self.event()
                if case .sequenceEnd = next.kind { return .sequence(items) }
                items.append(try node(next, depth: depth + 1, path: path))
            }
        case .mappingStart(let isFlow): return .mapping(try entries(isFlow: isFlow, depth: depth, path: path))
        default: throw YAMLError(place: event.place, message: "unexpected end")
        }
    }

    private mutating func entries(isFlow: Bool, depth: Int, path: String) throws(YAMLError) -> [YAMLNode.Entry] {
        var entries = YAMLEntries()
        var merged: [YAMLNode] = []
        while true {
            let next = try event()
            if case .mappingEnd = next.kind { break }
            // Keys are not counted as values.
            nodeCount -= 1
            let keyNode = try node(next, depth: depth, path: path)
            guard let key = next.text ?? keyNode.text else {
                let isPlaceholder = isFlow && keyNode.isMapping
                throw YAMLError(
                    place: next.place, key: path, message: isPlaceholder ? "is a placeholder that nobody has filled in" : "a key must be text")
            }
            if case .scalar("<<", isPlain: true) = next.kind {
                let value = try node(try event(), depth: depth + 1, path: path)
                let sources = value.items.isEmpty ? [value] : value.items
                guard sources.allSatisfy(\.isMapping) else {
                    throw YAMLError(place: value.place, key: path, message: "<< takes a mapping or a list of mappings, such as <<: *defaults")
                }
                merged += sources
                continue
            }
            let full = path.isEmpty ? key : path + "." + key
            let value = try node(try event(), depth: depth + 1, path: full)
            // What follows the colon is not shown, because it may be a password.
            if isFlow, value.content == .null, case .scalar(_, isPlain: true) = next.kind, key.contains(":") {
                problems.append(YAMLError(place: next.place, key: path, message: "a space must follow the colon after a key"))
                continue
            }
            if let duplicate = entries.add(YAMLNode.Entry(key: key, keyPlace: next.place, value: value), path: full) { problems.append(duplicate) }
        }
        for source in merged { for entry in source.members { entries.addDefault(entry) } }
        return entries.all
    }

    /// Notes a character that stands where a space was meant: as indentation, or after a dash or a colon. YAML takes it for a letter.
    private mutating func noteInvisibles(in text: String, _ place: YAMLPlace, path: String) {
        guard let index = text.unicodeScalars.firstIndex(where: InputText.isInvisible), let name = InputText.invisible(in: text) else { return }
        let (before, rest) = (String(text.unicodeScalars[..<index]), text.unicodeScalars[index...])
        guard before.isEmpty || before == "-" || before.hasSuffix(":") && !before.contains(" ") || rest.allSatisfy(InputText.isInvisible) else {
            return
        }
        problems.append(YAMLError(place: place, key: path, message: "\(name) stands here; type a space, or put the text in quotes"))
    }

    private func event() throws(YAMLError) -> YAMLEvent {
        var raw = yaml_event_t()
        guard yaml_parser_parse(parser, &raw) == 1 else { throw failure() }
        defer { yaml_event_delete(&raw) }
        return YAMLEvent(raw, firstLine: firstLine)
    }

    /// Returns libyaml's own error message, unless the cause is a character that nobody can see.
    private func failure() -> YAMLError {
        let problem = parser.pointee.problem.map { String(cString: $0) } ?? "out of memory"
        if parser.pointee.error == YAML_READER_ERROR {
            // Reader errors have a byte offset instead of a place.
            let before = text.prefix(Int(parser.pointee.problem_offset))
            let column = before.reversed().prefix { $0 != ASCII.lineFeed }.count { !UTF8.isContinuation($0) } + 1
            let place = YAMLPlace(line: firstLine + before.count { $0 == ASCII.lineFeed }, column: column)
            return YAMLError(place: place, message: "invalid YAML: \(problem); remove the character, or save the file as UTF-8")
        }
        let place = YAMLPlace(parser.pointee.problem_mark, firstLine: firstLine)
        let line = ParsedDocument.line(place.line - firstLine, of: text).unicodeScalars
        if line.prefix(place.column).last == "\t" || line.prefix(while: \.properties.isWhitespace).contains("\t") {
            return YAMLError(place: place, message: "invalid YAML: this is a tab; indent with spaces")
        }
        // A line that such a character has changed is often noticed in the next one.
        let causes = [place.line, place.line - 1].compactMap { number in
            InputText.invisible(in: ParsedDocument.line(number - firstLine, of: text)).map { "; line \(number) holds \($0): type a space there" }
        }
        let context = parser.pointee.context.map { " (\(String(cString: $0)))" } ?? ""
        return YAMLError(place: place, message: "invalid YAML: \(problem)\(context)\(causes.first ?? "")")
    }
}
