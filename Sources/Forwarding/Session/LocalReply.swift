import Bytes
import RESP

/// The proxy's own replies to commands about state that it keeps itself.
public enum LocalReply {
    public static let ok = Array("+OK\r\n".utf8)
    static let scanTooLong = Array("-ERR a request of SCAN, HSCAN, SSCAN or ZSCAN may not be this long\r\n".utf8)
    public static let tooManyCommands = Array("-ERR rate limit: too many commands a second from this client; the command was not executed\r\n".utf8)
    static let reset = Array("+RESET\r\n".utf8)
    static let unsupportedProtocol = Array("-NOPROTO unsupported protocol version\r\n".utf8)
    static let invalidHello = Array("-ERR Syntax error in HELLO\r\n".utf8)
    public static let helloWithoutLogin = Array(
        ("-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used "
            + "to authenticate the client and select the RESP protocol version at the same time\r\n").utf8)
    static let invalidName = Array("-ERR Client names cannot contain spaces, newlines or special characters.\r\n".utf8)

    public static func null(protocolVersion: Int) -> [UInt8] { Array((protocolVersion == 3 ? "_\r\n" : "$-1\r\n").utf8) }

    public static func wrongCount(_ command: String) -> [UInt8] { Array("-ERR wrong number of arguments for '\(command)' command\r\n".utf8) }

    static func bulk(_ bytes: [UInt8]) -> [UInt8] { ReplyWriter.bytes(of: .bulkString(bytes), protocolVersion: 2) }

    /// Returns the reply to `CLIENT SETINFO LIB-NAME|LIB-VER text`. Source: https://redis.io/docs/latest/commands/client-setinfo/
    static func setInfo(attribute: [UInt8], text: [UInt8]) -> [UInt8] {
        guard ASCII.equalsIgnoringCase(attribute, "LIB-NAME") || ASCII.equalsIgnoringCase(attribute, "LIB-VER") else {
            let shown = attribute.prefix(32).map { $0 > 0x20 && $0 < 0x7F ? $0 : UInt8(ascii: "?") }
            return Array("-ERR Unrecognized option '\(String(decoding: shown, as: UTF8.self))'\r\n".utf8)
        }
        let word = ASCII.equalsIgnoringCase(attribute, "LIB-NAME") ? "lib-name" : "lib-ver"
        return isName(text) ? ok : Array("-ERR \(word) cannot contain spaces, newlines or special characters.\r\n".utf8)
    }

    /// Returns whether Redis accepts `text` as a client name: visible ASCII only.
    static func isName(_ text: [UInt8]) -> Bool { text.allSatisfy { $0 > 0x20 && $0 < 0x7F } }
}
