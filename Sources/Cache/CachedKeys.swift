import RESP

/// Which reads are answered from memory, and within which bounds.
public struct CachedKeys: Sendable, Equatable {
    let patterns: KeyPatterns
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
        self.patterns = KeyPatterns(texts: patterns)
        let places = Set(commands.compactMap { CommandTable.standard.place(of: Array($0.utf8).span, second: Span()) })
        self.commands = (0..<CommandTable.standard.placeCount).map(places.contains)
        (self.bytesMax, self.valueBytesMax, self.ageMax, self.isStrict) = (bytesMax, valueBytesMax, ageMax, isStrict)
    }

    /// The request that lets a server report all changes of the keys.
    ///
    /// Source: https://redis.io/docs/latest/commands/client-tracking/
    public var trackingRequest: [UInt8] {
        var request = ["CLIENT", "TRACKING", "ON", "BCAST"].map { Array($0.utf8) }
        for prefix in patterns.prefixes where !prefix.isEmpty { request += [Array("PREFIX".utf8), prefix] }
        return CommandWriter.encode(request)
    }

    /// Returns whether the first argument of a request is one of the keys.
    @inline(__always) public func coversArgument(of request: Span<UInt8>, _ frame: RequestFrame) -> Bool {
        frame.argumentCount > 1 && patterns.covers(request.extracting(frame.second))
    }

    /// Returns where the key is in a request that is answered from memory; nil for any other request.
    public func key(of request: Span<UInt8>, _ frame: RequestFrame) -> Range<Int>? {
        guard coversArgument(of: request, frame) else { return nil }
        let place = CommandTable.standard.place(of: request.extracting(frame.name), second: Span())
        return place.map { commands[$0] } == true ? frame.second : nil
    }
}
