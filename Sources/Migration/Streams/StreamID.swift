import RESP

package struct StreamID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// No entry has it.
    package static let zero = StreamID(milliseconds: 0, sequence: 0)

    private let milliseconds: UInt64
    private let sequence: UInt64
}

extension StreamID {
    package init?(_ reply: ReplyValue?) {
        guard let parts = reply?.text?.utf8.split(separator: UInt8(ascii: "-")), parts.count == 2,
            let milliseconds = UInt64(Substring(parts[0])), let sequence = UInt64(Substring(parts[1]))
        else { return nil }
        self.init(milliseconds: milliseconds, sequence: sequence)
    }

    /// Nil for the highest ID.
    package var next: StreamID? {
        if sequence < .max { return StreamID(milliseconds: milliseconds, sequence: sequence + 1) }
        return milliseconds < .max ? StreamID(milliseconds: milliseconds + 1, sequence: 0) : nil
    }

    package var description: String { "\(milliseconds)-\(sequence)" }

    package static func < (left: StreamID, right: StreamID) -> Bool { (left.milliseconds, left.sequence) < (right.milliseconds, right.sequence) }
}
