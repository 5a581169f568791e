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
        output.append(atMost: RawWriter.lengthLineBytesMax) { $0.writeLengthLine(UInt8(ascii: "*"), argumentCount) }
    }

    public static func appendBulk(_ bytes: UnsafeBufferPointer<UInt8>, to output: inout [UInt8]) {
        output.append(atMost: RawWriter.lengthLineBytesMax + bytes.count + 2) { writer in
            writer.writeLengthLine(UInt8(ascii: "$"), bytes.count)
            writer.write(UnsafeRawBufferPointer(bytes))
            writer.writeLineEnd()
        }
    }
}

extension RawWriter {
    @inlinable public static var lengthLineBytesMax: Int { 22 }

    /// Writes the line that begins an array or a bulk string.
    @inlinable @inline(__always) public mutating func writeLengthLine(_ marker: UInt8, _ length: Int) {
        write(marker)
        write(decimal: length)
        writeLineEnd()
    }
}
