import Bytes

/// Writes the head of a response line by line into an output buffer.
public enum ResponseHead {
    /// Appends `HTTP/1.y status reason`; for HTTP/2, the field that takes its place.
    public static func appendStatusLine(_ status: Int, _ version: HTTPVersion, to output: inout [UInt8]) {
        output.append(version == .http2 ? ":status: " : version == .http10 ? "HTTP/1.0 " : "HTTP/1.1 " as StaticString)
        Decimal.append(status, to: &output)
        if version != .http2 {
            output.append(ASCII.space)
            output.append(HTTPStatus.reason(status))
        }
        appendLineEnd(to: &output)
    }

    /// Appends a field with a value that is our own text.
    public static func appendField(_ name: StaticString, _ value: StaticString, to output: inout [UInt8]) {
        output.append(name)
        output.append(": " as StaticString)
        output.append(value)
        appendLineEnd(to: &output)
    }

    /// Appends a field with an untrusted value. Control characters, which could end the line, become `_`.
    public static func appendField(_ name: StaticString, untrusted value: Span<UInt8>, to output: inout [UInt8]) {
        output.append(name)
        output.append(": " as StaticString)
        for index in 0..<value.count { output.append(value[index] < 0x20 || value[index] == 0x7F ? UInt8(ascii: "_") : value[index]) }
        appendLineEnd(to: &output)
    }

    public static func appendLineEnd(to output: inout [UInt8]) {
        output.append(ASCII.carriageReturn)
        output.append(ASCII.lineFeed)
    }

    /// Returns the response that asks a client with `Expect: 100-continue` to send its body.
    public static func continuing(_ version: HTTPVersion) -> [UInt8] {
        var output: [UInt8] = []
        appendStatusLine(100, version, to: &output)
        appendLineEnd(to: &output)
        return output
    }
}

/// The end of a response head and its body, for a body whose length is known only once it is written.
///
/// `Content-Length` is first written with an estimate. If the estimate has the right number of digits, which is nearly always so,
/// the digits are corrected in place, and nothing has to be moved or kept in a second buffer.
public struct ContentLengthField: ~Copyable {
    private let fieldStart: Int
    private let digitsStart: Int
    private let bodyStart: Int

    /// Appends `Content-Length` as the last field of the head. The caller must then append the body to `output`, and nothing
    /// else.
    public init(expecting guess: Int, in output: inout [UInt8]) {
        fieldStart = output.count
        output.append("Content-Length: " as StaticString)
        digitsStart = output.count
        Decimal.append(max(0, guess), to: &output)
        output.append("\r\n\r\n" as StaticString)
        bodyStart = output.count
    }

    /// Corrects the length. Without `keepingBody`, as for a response to HEAD, the body is removed but its length stays. `extra`
    /// holds complete field lines to add to the head, for facts that emerged while the body was written.
    public consuming func close(keepingBody: Bool = true, extra: [StaticString] = [], in output: inout [UInt8]) {
        var length = output.count - bodyStart
        if !keepingBody { output.removeSubrange(bodyStart...) }
        let guessed = bodyStart - 4 - digitsStart
        let digits = Decimal.digitCount(length)
        if digits > guessed {
            output.insert(contentsOf: repeatElement(ASCII.zero, count: digits - guessed), at: digitsStart)
        } else {
            output.removeSubrange(digitsStart..<(digitsStart + guessed - digits))
        }
        for index in (digitsStart..<(digitsStart + digits)).reversed() {
            output[index] = ASCII.zero + UInt8(truncatingIfNeeded: length % 10)
            length /= 10
        }
        for line in extra.reversed() {
            output.insert(contentsOf: UnsafeBufferPointer(start: line.utf8Start, count: line.utf8CodeUnitCount), at: fieldStart)
        }
    }
}
