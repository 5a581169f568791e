import Bytes
import RESP

/// The layout for GEORADIUS. Source: Webdis's json.c, as observed in its replies.
extension JSONWriter {
    /// Writes `[[name,distance,hash,[longitude,latitude]],…]` as `[{"name":…,"dist":…,"hash":…,"coords":[…]},…]`.
    ///
    /// Any of WITHDIST, WITHHASH and WITHCOORD may be missing. But Redis always returns them in this order, and each has its own
    /// type, so they can be told apart.
    mutating func places(_ token: ReplyToken, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard case .array(let count) = token, count > 0 else { return false }
        return output.appendJSON(items: count) { output in
            guard case .array(let fields)? = reader.nextValue(in: bytes, depth: 1), fields >= 2, fields <= 4 else { return false }
            return place(fields, in: bytes, to: &output)
        }
    }

    private mutating func place(_ fields: Int, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard case .bulkString(let name)? = reader.nextValue(in: bytes, depth: 2) else { return false }
        output.append("{\"name\":" as StaticString)
        string(bytes.extracting(name), to: &output)
        // Position in the order of the optional fields.
        var written = 0
        for _ in 1..<fields {
            switch reader.nextValue(in: bytes, depth: 2) {
            case .bulkString(let distance)? where written < 1:
                output.append(",\"dist\":" as StaticString)
                string(bytes.extracting(distance), to: &output)
                written = 1
            case .integer(let hash)? where written < 2:
                output.append(",\"hash\":" as StaticString)
                Decimal.append(hash, to: &output)
                written = 2
            case .array(2)? where written < 3:
                output.append(",\"coords\":[" as StaticString)
                guard coordinate(in: bytes, to: &output) else { return false }
                output.append(UInt8(ascii: ","))
                guard coordinate(in: bytes, to: &output) else { return false }
                output.append(UInt8(ascii: "]"))
                written = 3
            default: return false
            }
        }
        output.append(UInt8(ascii: "}"))
        return true
    }

    /// Writes a coordinate. RESP2 has a string and RESP3 a double, whose digits are kept.
    private mutating func coordinate(in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        switch reader.nextValue(in: bytes, depth: 3) {
        case .bulkString(let digits)?: string(bytes.extracting(digits), to: &output)
        case .double(let digits)?: text(bytes.extracting(digits), to: &output)
        default: return false
        }
        return true
    }
}
