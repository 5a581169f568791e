import Bytes

/// One document of a file in JSON or YAML.
struct ParsedDocument {
    struct Limits {
        var bytes = 1 << 20
        /// Values that are written.
        var nodes = 20_000
        /// Values that aliases stand for. With them, a small text could grow without end.
        var aliasedNodes = 100_000
        var depth = 8
        var documents = 1
    }

    let root: YAMLNode
    /// Errors that did not stop the reader, so that further ones are found too.
    let problems: [YAMLError]
    /// How many values it has, with those that its aliases stand for.
    let nodeCount: Int
    let isJSON: Bool

    /// Returns the only document of a file; nil if it is empty.
    static func only(in bytes: [UInt8]) throws(YAMLError) -> ParsedDocument? { try all(in: TextEncoding.document(bytes), Limits()).first }

    /// Returns the documents that are not empty. What is JSON is read as JSON, because YAML refuses some of it.
    ///
    /// - Parameter firstLine: where `text` begins in its file.
    static func all(in text: [UInt8], _ limits: Limits, firstLine: Int = 1) throws(YAMLError) -> [ParsedDocument] {
        guard text.count <= limits.bytes else {
            throw YAMLError(place: YAMLPlace(line: firstLine, column: 1), message: "is longer than \(limits.bytes) bytes")
        }
        let beginning = text.lazy.filter { !InputText.isBlank($0) }.prefix(2)
        var errorOfJSON: YAMLError?
        if let first = beginning.first, "{[".utf8.contains(first) {
            do { return try JSONTreeReader.read(text, limits, firstLine: firstLine) } catch { errorOfJSON = error }
        }
        do { return try YAMLReader.read(text, limits, firstLine: firstLine) } catch {
            throw beginning.elementsEqual("{\"".utf8) ? errorOfJSON ?? error : error
        }
    }

    /// Returns the line `index` of `text`, counted from 0.
    static func line(_ index: Int, of text: [UInt8]) -> String {
        let lines = text.split(separator: ASCII.lineFeed, maxSplits: max(0, index) + 1, omittingEmptySubsequences: false)
        return lines.indices.contains(index) ? String(decoding: lines[index], as: UTF8.self) : ""
    }
}
