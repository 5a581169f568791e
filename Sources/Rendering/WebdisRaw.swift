import Bytes
import RESP

/// Renders a reply in Webdis's `.raw` format: RESP2, but with the integers of a flat array as bulk strings.
///
/// ```
/// :5                  :5                        *2 $1 a :5          *2 $1 a $1 5
/// *2 :0 :3000000000   *2 :0 :3000000000         *2 $1 a *1 :5       *2 $1 a *1 :5
/// ```
/// This applies only where Webdis itself writes valid RESP: for arrays that contain only strings and 32-bit integers. Webdis
/// truncates larger integers, and omits elements of other types although it has counted them. Such replies are written as Redis
/// sent them.
enum WebdisRaw {
    static func append(_ reply: Span<UInt8>, to output: inout [UInt8]) -> RenderOutcome {
        let start = output.count
        if appendFlatArray(reply, to: &output) { return .rendered }
        output.removeSubrange(start...)
        return RESP2Renderer.append(reply, to: &output)
    }

    /// Webdis computes the magnitude as an `int`, which is impossible for the lowest number.
    private static let integers = Int64(-Int32.max)...Int64(Int32.max)

    private static func appendFlatArray(_ reply: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.nextValue(in: reply, depth: 0) else { return false }
        CommandWriter.appendHead(argumentCount: count, to: &output)
        for _ in 0..<count {
            switch reader.nextValue(in: reply, depth: 1) {
            case .bulkString(let range)?:
                reply.extracting(range).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
            case .integer(let number)? where integers.contains(number):
                var digits: String = String(number)
                digits.withUTF8 { CommandWriter.appendBulk($0, to: &output) }
            default: return false
            }
        }
        return true
    }
}
