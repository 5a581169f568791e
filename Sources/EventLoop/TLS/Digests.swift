import Bytes
import COpenSSL

/// OpenSSL digests that protocols require. None is used for security.
public enum Digests {
    /// Returns the MD5 of `bytes` as 16 bytes in memory order. Webdis makes its ETags this way.
    public static func md5(_ bytes: UnsafeRawBufferPointer) -> (UInt64, UInt64) {
        var digest: (UInt64, UInt64) = (0, 0)
        withUnsafeMutableBytes(of: &digest) { target in
            mg_md5(bytes.baseAddress, bytes.count, target.bindMemory(to: UInt8.self).baseAddress)
        }
        return digest
    }

    /// Returns the SHA-256 of `text` in hexadecimal digits, as ACL LIST shows a password.
    public static func sha256(_ text: String) -> String {
        var digest: [UInt8] = Array(repeating: 0, count: 32)
        mg_sha256(text, text.utf8.count, &digest)
        return hexadecimal(digest)
    }

    public static func hexadecimal(_ digest: [UInt8]) -> String { digest.map { String(hexadecimal: $0, digits: 2) }.joined() }

    /// Returns the SHA-1 of `bytes`, for the WebSocket handshake (RFC 6455, section 4.2.2).
    public static func sha1(_ bytes: Span<UInt8>) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 20) { digest, count in
            bytes.withUnsafeBytes { mg_sha1($0.baseAddress, $0.count, digest.baseAddress) }
            count = 20
        }
    }
}
