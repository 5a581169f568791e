import Bytes

/// Encodes commands as arrays of bulk strings.
public enum CommandWriter {
    /// Appends one command, its name first.
    public static func append(_ arguments: [[UInt8]], to output: inout [UInt8]) {
        appendHead(argumentCount: arguments.count, to: &output)
        for argument in arguments { argument.withUnsafeBufferPointer { appendBulk($0, to: &output) } }
    }

    /// Appends one command given as text.
    public static func append(_ arguments: String..., to output: inout [UInt8]) {
        append(arguments.map { Array($0.utf8) }, to: &output)
    }

    /// Returns one command given as text.
    public static func encode(_ arguments: String...) -> [UInt8] { encode(arguments.map { Array($0.utf8) }) }

    public static func encode(_ arguments: [[UInt8]]) -> [UInt8] {
        var output: [UInt8] = []
        append(arguments, to: &output)
        return output
    }

    /// Appends AUTH. Without a user, the password is that of the default user.
    /// Source: https://redis.io/docs/latest/commands/auth/
    public static func appendAuthentication(user: [UInt8]?, password: [UInt8], to output: inout [UInt8]) {
        let name = Array("AUTH".utf8)
        append(user.map { [name, $0, password] } ?? [name, password], to: &output)
    }

    /// Appends `*count`. That many bulk strings must follow.
    public static func appendHead(argumentCount: Int, to output: inout [UInt8]) {
        output.append(UInt8(ascii: "*"))
        Decimal.append(argumentCount, to: &output)
        output.append("\r\n")
    }

    /// Appends one bulk string.
    public static func appendBulk(_ bytes: UnsafeBufferPointer<UInt8>, to output: inout [UInt8]) {
        output.append(UInt8(ascii: "$"))
        Decimal.append(bytes.count, to: &output)
        output.append("\r\n")
        output.append(contentsOf: bytes)
        output.append("\r\n")
    }
}
