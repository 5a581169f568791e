import Bytes

/// The objects in one file of manifests. Each manifest is read by itself, so that those of other kinds can be passed over, whatever is in them.
struct ManifestFile {
    /// Manifests of Kubernetes are deeper than a configuration, and there may be many.
    private static let limits = ParsedDocument.Limits(bytes: 16 << 20, nodes: 1_000_000, depth: 64, documents: 100_000)

    private let name: String
    private(set) var objects: [KubernetesObject] = []
    private(set) var warnings: [SettingsError] = []

    init(name: String, bytes: [UInt8]) throws(YAMLError) {
        self.name = name
        var nodeCount = 0
        for (firstLine, text) in Self.manifests(in: try TextEncoding.document(bytes)) {
            let documents: [ParsedDocument]
            do { documents = try ParsedDocument.all(in: text, Self.limits, firstLine: firstLine) } catch {
                if Self.isForeign(text) { continue }
                throw error
            }
            for document in documents {
                let before = objects.count
                try add(document.root, kind: nil, document.problems)
                if objects.count > before { nodeCount += document.nodeCount }
                guard nodeCount <= Self.limits.nodes else {
                    throw YAMLError(place: document.root.place, message: "more than \(Self.limits.nodes) values; use several files")
                }
            }
        }
    }

    /// Splits `text` at the lines that begin a document, as kubectl does.
    private static func manifests(in text: [UInt8]) -> [(firstLine: Int, text: [UInt8])] {
        var starts = [(line: 1, offset: 0)]
        var isAfterDirective = false
        for (index, line) in text.split(separator: ASCII.lineFeed, omittingEmptySubsequences: false).enumerated() {
            let isDirective = line.starts(with: "%YAML ".utf8) || line.starts(with: "%TAG ".utf8)
            guard isDirective || line.starts(with: "---".utf8) && line.dropFirst(3).first.map(InputText.isBlank) != false else { continue }
            if !isAfterDirective { starts.append((index + 1, line.startIndex)) }
            isAfterDirective = isDirective
        }
        return zip(starts, starts.dropFirst().map(\.offset) + [text.count]).map { ($0.line, Array(text[$0.offset..<$1])) }
    }

    /// Returns whether a manifest that cannot be parsed says beyond doubt that it is of another kind.
    private static func isForeign(_ text: [UInt8]) -> Bool {
        let lines = text.split(separator: ASCII.lineFeed).map { String(decoding: $0, as: UTF8.self) }
        let values = { (key: String) in
            lines.filter { $0.hasPrefix(key) }.map { InputText.trimmed(String($0.dropFirst(key.count).prefix { $0 != "#" })) }
                .map { InputText.unquoted($0) ?? $0 }
        }
        let (kinds, versions) = (values("kind:"), values("apiVersion:"))
        guard kinds.count == 1, versions.count == 1, !kinds[0].hasSuffix("List"), !mentionsRule(text) else { return false }
        return KubernetesObject.isForeign(kind: kinds[0], apiVersion: versions[0], hasSpec: true)
    }

    /// Returns whether a line of `text` gives the kind of one of Aeraki's documents.
    static func mentionsRule(_ text: [UInt8]) -> Bool {
        text.split(separator: ASCII.lineFeed).contains { line in
            let words = line.split { !(0x61...0x7A).contains($0 | 0x20) }
            return zip(words, words.dropFirst()).contains { $0.elementsEqual("kind".utf8) && ruleKinds.contains(Array($1)) }
        }
    }

    private static let ruleKinds = ["RedisService", "RedisDestination"].map { Array($0.utf8) }

    /// Adds the object `root`, or those in the list that it is.
    ///
    /// - Parameter problems: those within `root`.
    private mutating func add(_ root: YAMLNode, kind: String?, _ problems: [YAMLError]) throws(YAMLError) {
        // Without a line of dashes between them, two manifests are one with each key twice, and one of them may ask for a password.
        if let twice = problems.first(where: { $0.isDuplicate && ["kind", "items"].contains($0.key) }) {
            throw YAMLError(place: twice.place, key: twice.key, message: "\(twice.message); a line with --- must stand between two manifests")
        }
        let own = root["kind"]?.text ?? ""
        if let list = own.hasSuffix("List") ? root["items"] : root.items.isEmpty ? nil : root {
            let items = list.items
            let byItem = Dictionary(grouping: problems) { problem in items.lastIndex { $0.place.line <= problem.place.line } }
            let itemKind = own.count > "List".count ? String(own.dropLast("List".count)) : nil
            for (index, item) in items.enumerated() { try add(item, kind: item["kind"] == nil ? itemKind : nil, byItem[index] ?? []) }
        } else if var object = KubernetesObject(root, file: name, kind: kind) {
            if let problem = problems.first {
                guard !object.isRule else { throw problem }
                object.fault = DocumentFault(place: problem.place, field: problem.key, message: problem.message)
            }
            objects.append(object)
        } else if own.isEmpty, let problem = problems.first {
            throw problem
        } else if root.text != nil {
            warnings.append(.warning(root.place.inFile(name), key: "", "expected a manifest, found text, which is ignored"))
        }
    }
}
