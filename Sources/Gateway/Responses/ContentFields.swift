import Bytes
import HTTP1

/// The fields for the type of a body, and for the name under which a browser saves it.
enum ContentFields {
    static func append(_ shown: ReplyPresentation, _ rules: GatewayRules, to output: inout [UInt8]) {
        let options = shown.options?.values
        if let filename = options?.filename { appendDisposition(filename, rules, to: &output) }
        if let contentType = options?.contentType {
            ResponseHead.appendField("Content-Type", untrusted: contentType.span, to: &output)
        } else if options?.callback != nil, !rules.isWebdis {
            ResponseHead.appendField("Content-Type", "application/javascript; charset=utf-8", to: &output)
        } else {
            ResponseHead.appendField("Content-Type", shown.format.contentType(isWebdis: rules.isWebdis), to: &output)
        }
    }

    /// Appends `Content-Disposition`. Quotes and backslashes, which would end or hide part of the name, are replaced; the field
    /// itself replaces control characters. A name with letters outside ASCII is added in a second form, which browsers prefer
    /// (RFC 6266, section 4.3).
    private static func appendDisposition(_ filename: [UInt8], _ rules: GatewayRules, to output: inout [UInt8]) {
        let hasOtherLetters = !rules.isWebdis && filename.contains { $0 >= 0x80 }
        var value: [UInt8] = []
        value.append("attachment; filename=\"" as StaticString)
        for byte in filename {
            let isUnsafe = byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") || (hasOtherLetters && byte >= 0x80)
            value.append(isUnsafe ? UInt8(ascii: "_") : byte)
        }
        value.append(UInt8(ascii: "\""))
        if hasOtherLetters, UTF8Scan.isValid(filename.span) {
            value.append("; filename*=UTF-8''" as StaticString)
            for byte in filename { appendEncoded(byte, to: &value) }
        }
        ResponseHead.appendField("Content-Disposition", untrusted: value.span, to: &output)
    }

    /// Encodes a byte by RFC 8187, section 3.2.1. Control characters become `_`.
    private static func appendEncoded(_ byte: UInt8, to output: inout [UInt8]) {
        if byte < 0x20 || byte == 0x7F { return output.append(UInt8(ascii: "_")) }
        let isPlain = ASCII.isDigit(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(ASCII.lowercased(byte)) || "-._~".utf8.contains(byte)
        guard !isPlain else { return output.append(byte) }
        output.append(utf8: "%" + String(hexadecimal: byte, digits: 2).uppercased())
    }
}
