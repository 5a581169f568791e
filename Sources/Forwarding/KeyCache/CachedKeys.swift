import Bytes
import RESP

/// Which reads are answered from memory, and within which bounds.
public struct CachedKeys: Sendable, Equatable {
    private struct Pattern: Sendable, Equatable {
        let name: [UInt8]
        /// Whether it stands for all keys that begin with the name.
        let isPrefix: Bool
    }

    private let patterns: [Pattern]
    /// For each place in the table, whether its command is one of them.
    private let commands: [Bool]
    /// Most memory for remembered replies, in bytes.
    public let bytesMax: Int
    /// Longer replies are not remembered.
    public let valueBytesMax: Int
    /// How long a reply is remembered at most, in milliseconds.
    public let ageMax: Int
    /// Whether a key counts as changed as soon as a write to it is sent, and not only once it is answered.
    public let isStrict: Bool

    /// - Parameters:
    ///   - patterns: names of keys; one that ends with `*` stands for all that begin so.
    ///   - commands: names of commands whose only key is the first argument.
    public init(patterns: [String], commands: [String], bytesMax: Int, valueBytesMax: Int, ageMax: Int, isStrict: Bool) {
        self.patterns = patterns.map { pattern in
            let isPrefix = pattern.hasSuffix("*")
            return Pattern(name: Array(pattern.utf8.dropLast(isPrefix ? 1 : 0)), isPrefix: isPrefix)
        }
        let places = Set(commands.compactMap { CommandTable.standard.place(of: Array($0.utf8).span, second: Span()) })
        self.commands = (0..<CommandTable.standard.placeCount).map(places.contains)
        (self.bytesMax, self.valueBytesMax, self.ageMax, self.isStrict) = (bytesMax, valueBytesMax, ageMax, isStrict)
    }

    /// The request that lets a server report all changes of the keys.
    ///
    /// Source: https://redis.io/docs/latest/commands/client-tracking/
    public var trackingRequest: [UInt8] {
        var request = ["CLIENT", "TRACKING", "ON", "BCAST"].map { Array($0.utf8) }
        // Redis accepts no prefix that begins with another one.
        let names = patterns.map(\.name)
        for (index, name) in names.enumerated() where !name.isEmpty {
            let isCovered = names.enumerated().contains { $0 != index && name.starts(with: $1) && (name != $1 || $0 < index) }
            if !isCovered { request += [Array("PREFIX".utf8), name] }
        }
        var bytes: [UInt8] = []
        CommandWriter.append(request, to: &bytes)
        return bytes
    }

    func covers(_ key: Span<UInt8>) -> Bool {
        patterns.contains { pattern in
            let name = pattern.name.span
            guard key.count >= name.count, pattern.isPrefix || key.count == name.count else { return false }
            for index in 0..<name.count where key[index] != name[index] { return false }
            return true
        }
    }

    /// Returns where the key is in a request that is answered from memory; nil for any other request.
    public func key(of request: Span<UInt8>, _ frame: RequestFrame) -> Range<Int>? {
        guard frame.argumentCount > 1, covers(request.extracting(frame.second)) else { return nil }
        let place = CommandTable.standard.place(of: request.extracting(frame.name), second: Span())
        return place.map { commands[$0] } == true ? frame.second : nil
    }

    /// Returns the remembered keys that whole or partial `requests` may change.
    public func touched(by requests: Span<UInt8>) -> TouchedKeys {
        var touched = TouchedKeys()
        var start = 0
        while start < requests.count {
            let rest = requests.extracting(start..<requests.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) else {
                // The key may be in the other part.
                touched.isAll = true
                break
            }
            add(rest.extracting(0..<frame.byteCount), frame, to: &touched)
            start += frame.byteCount
        }
        return touched
    }

    private static let scripts: [StaticString] = ["EVAL", "EVALSHA", "FCALL", "DEBUG"]

    private func add(_ request: Span<UInt8>, _ frame: RequestFrame, to touched: inout TouchedKeys) {
        let name = request.extracting(frame.name)
        let traits = CommandTable.standard.traits(of: name, second: request.extracting(frame.second))
        // A script may write to other keys than those that it was called with.
        let isScript = Self.scripts.contains { ASCII.equalsIgnoringCase(name, $0) }
        guard traits.flags.contains(.write) || isScript else { return }
        guard !isScript, let keys = CommandKeys.all(of: request, in: .options), !keys.isEmpty else {
            touched.isAll = true
            return
        }
        for key in keys where covers(request.extracting(key)) {
            let place = KeyVersions.place(of: request.extracting(key))
            if !touched.places.contains(place) { touched.places.append(place) }
        }
    }
}
