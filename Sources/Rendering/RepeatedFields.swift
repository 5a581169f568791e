import Bytes
import RESP

/// The fields and values of a stream entry with repeated fields, grouped by field.
public struct RepeatedFields {
    private struct Field {
        let name: Range<Int>
        var values: [Range<Int>]
    }

    /// The fields in the order of their first values.
    private var fields: [Field] = []

    /// Reads the next `count` strings, which are alternating names and values. Nil if no name is repeated or some are not
    /// strings; `reader` is unusable then.
    public init?(_ count: Int, _ reader: inout ReplyReader, in bytes: Span<UInt8>) {
        guard count & 1 == 0 else { return nil }
        // A few names are compared with each other. For many that would take quadratic time.
        var places: [[UInt8]: Int] = [:]
        let isFew = count <= Self.fewCount
        for _ in 0..<(count / 2) {
            guard case .bulkString(let name)? = reader.nextValue(in: bytes, depth: 4),
                case .bulkString(let value)? = reader.nextValue(in: bytes, depth: 4)
            else { return nil }
            if let place = isFew ? place(of: name, in: bytes) : places[[UInt8](bytes.extracting(name))] {
                fields[place].values.append(value)
            } else {
                if !isFew { places[[UInt8](bytes.extracting(name))] = fields.count }
                fields.append(Field(name: name, values: [value]))
            }
        }
        if fields.count == count / 2 { return nil }
    }

    /// Largest number of strings for which the names are compared with each other.
    static let fewCount = 32

    private func place(of name: Range<Int>, in bytes: Span<UInt8>) -> Int? {
        for (index, field) in fields.enumerated() where bytes.extracting(field.name).isEqual(to: bytes.extracting(name)) { return index }
        return nil
    }

    /// Appends the fields as a JSON object. `string` writes each text.
    public func append(in bytes: Span<UInt8>, to output: inout [UInt8], _ string: (Span<UInt8>, inout [UInt8]) -> Void) {
        for (index, field) in fields.enumerated() {
            output.append(index == 0 ? UInt8(ascii: "{") : UInt8(ascii: ","))
            string(bytes.extracting(field.name), &output)
            output.append(UInt8(ascii: ":"))
            if field.values.count > 1 { output.append(UInt8(ascii: "[")) }
            for (place, value) in field.values.enumerated() {
                if place > 0 { output.append(UInt8(ascii: ",")) }
                string(bytes.extracting(value), &output)
            }
            if field.values.count > 1 { output.append(UInt8(ascii: "]")) }
        }
        output.append(UInt8(ascii: "}"))
    }
}
