import RESP

/// What a run has written to the target. A later run removes only that.
///
/// A line has the digests of a name and of a value, and the last line about a name counts. The lines are a comment in function libraries
/// beside the ``MoveRecord``, so that the target has no key that the source lacks.
package struct CopyLedger {
    package struct Line: Equatable, Sendable {
        fileprivate static let nameBits: UInt64 = 44
        fileprivate static let valueBits: UInt64 = 16
        /// The types of DUMP that never change by themselves: not those of modules, nor later ones, such as hashes whose fields expire.
        private static let steadyDumpTypes = Set<UInt8>(0...21).subtracting([6, 7])
        private static let stringDumpType: UInt8 = 0
        private static let byteWeights = (0...UInt64(UInt8.max)).map { Digest.mixed($0 + 1) }

        fileprivate let name: UInt64
        /// 0 for any value.
        fileprivate var value: UInt16 = 0

        fileprivate init(number: UInt64) {
            name = number >> Self.valueBits
            value = UInt16(truncatingIfNeeded: number)
        }

        /// A key that is about to be written.
        package init(key: [UInt8], in database: Int) {
            name = Digest.mixed(Digest.of(key[...], seed: Digest.mixed(UInt64(truncatingIfNeeded: database &+ 2)))) >> (64 - Self.nameBits)
        }

        /// A key as the target has it.
        ///
        /// - Parameter dump: without the version and the checksum at its end.
        package init(key: [UInt8], in database: Int, dump: ArraySlice<UInt8>, expiry: Int) {
            self.init(key: key, in: database)
            guard let type = dump.first, Self.steadyDumpTypes.contains(type) else { return }
            // A restart changes the order of a hash table.
            let digest = type == Self.stringDumpType ? Digest.of(dump) : Self.digestInAnyOrder(dump)
            value = Self.shortened(digest &+ UInt64(truncatingIfNeeded: expiry))
        }

        package init(library: String, code: [UInt8]) {
            self.init(key: Array(library.utf8), in: -1)
            value = Self.shortened(Digest.of(code[...]))
        }

        private static func digestInAnyOrder(_ bytes: ArraySlice<UInt8>) -> UInt64 {
            let weights = byteWeights
            return bytes.reduce(0) { $0 &+ weights[Int($1)] }
        }

        private static func shortened(_ digest: UInt64) -> UInt16 { max(1, UInt16(truncatingIfNeeded: Digest.mixed(digest))) }
    }

    /// The lines of one library. Each addition loads it anew.
    package struct Page {
        private static let bytesMax = 32 << 10

        private let prefix: String
        private var number = 0
        private var text: [UInt8] = []

        package init(_ record: MoveRecord) { prefix = record.ledgerPrefix }

        /// Returns the command that stores `lines`. A full page becomes the next one.
        package mutating func add(_ lines: [Line]) -> [[UInt8]] {
            if text.count >= Self.bytesMax {
                number += 1
                text = []
            }
            for line in lines {
                let bits = line.name << Line.valueBits | UInt64(line.value)
                for place in 0..<CopyLedger.lineLength { text.append(CopyLedger.zero + UInt8(bits >> (6 * place) & 63)) }
            }
            let head = "#!lua name=\(prefix)\(number)\nredis.register_function('\(prefix)\(number)', function() end)\n-- "
            return ["FUNCTION", "LOAD", "REPLACE"].map { Array($0.utf8) } + [Array(head.utf8) + text]
        }
    }

    /// A character holds six bits.
    private static let lineLength = 10
    private static let zero = UInt8(ascii: "0")

    private var values: [UInt64: UInt16] = [:]

    package init() {}

    /// Returns the names of the pages in the reply to FUNCTION LIST, the oldest first.
    package static func pages(of record: MoveRecord, in reply: ReplyValue) -> [String] {
        let names = reply.items.compactMap { $0["library_name"].text }.filter { $0.hasPrefix(record.ledgerPrefix) }
        return names.sorted { ($0.count, $0) < ($1.count, $1) }
    }

    package mutating func read(page code: [UInt8]) {
        guard let space = code.lastIndex(of: UInt8(ascii: " ")) else { return }
        for start in stride(from: space + 1, through: code.count - Self.lineLength, by: Self.lineLength) {
            var bits: UInt64 = 0
            for place in 0..<Self.lineLength { bits |= UInt64((code[start + place] &- Self.zero) & 63) << (6 * place) }
            let line = Line(number: bits)
            values[line.name] = line.value
        }
    }

    /// Returns whether a run has written something of that name, whatever has become of it.
    package func hasName(of line: Line) -> Bool { values[line.name] != nil }

    /// Returns whether a run has written that, as far as it has noted the value.
    package func vouches(for line: Line) -> Bool { values[line.name].map { $0 == 0 || $0 == line.value } ?? false }
}
