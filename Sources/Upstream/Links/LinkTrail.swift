import RESP

/// The names of the last commands on a link: what led to the state that `redis.check_links` has found.
struct LinkTrail {
    /// How many are kept at least.
    private static let countMax = 64
    private(set) var names: [String] = []

    /// Adds the names of the requests in `bytes`, except for incomplete ones.
    mutating func note(_ bytes: UnsafeRawBufferPointer) {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while start < span.count {
            let rest = span.extracting(start..<span.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: RESPLimits()) else { break }
            names.append(Self.printable(rest.extracting(frame.name)))
            if let place = CommandTable.standard.place(of: rest.extracting(frame.name), second: Span()), CommandTable.standard.isContainer(place) {
                names[names.count - 1] += " " + Self.printable(rest.extracting(frame.second))
            }
            start += frame.byteCount
        }
        if names.count > 2 * Self.countMax { names.removeFirst(names.count - Self.countMax) }
    }

    private static func printable(_ word: Span<UInt8>) -> String {
        func shown(_ byte: UInt8) -> String { byte > 0x20 && byte < 0x7F ? String(Unicode.Scalar(byte)) : "\\x" + String(byte, radix: 16) }
        return (0..<min(word.count, 40)).map { shown(word[$0]) }.joined()
    }
}
