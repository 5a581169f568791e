/// Text as JSON strings, for uses other than rendering replies: logs and the admin port.
public enum JSONString {
    /// Appends a value of Redis quoted and escaped, and keeps its bytes; see ``JSONText``.
    public static func append(value: Span<UInt8>, to output: inout [UInt8]) { _ = JSONText.appendQuoted(value, keepsBytes: true, to: &output) }

    /// Appends `text` quoted and escaped.
    public static func append(_ text: String, to output: inout [UInt8]) {
        _ = JSONText.appendQuoted(Array(text.utf8).span, to: &output)
    }
}
