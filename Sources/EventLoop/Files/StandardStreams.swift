import Bytes
import Glibc

/// The process's standard output and standard error.
public enum StandardStreams {
    /// Writes all of `bytes` to standard error; whatever cannot be written is lost.
    public static func writeError(_ bytes: [UInt8]) { writeAll(bytes, to: 2) }

    /// Writes `text` to standard error for people. All control characters but line ends and tabs are escaped.
    public static func writeError(_ text: String) { writeError(Array(VisibleText.escaped(text, keepingLines: true).utf8)) }

    /// Writes `text` to standard output for people, escaped in the same way.
    public static func writeOutput(_ text: String) { writeAll(Array(VisibleText.escaped(text, keepingLines: true).utf8), to: 1) }

    /// Writes a C string to standard output as it is.
    public static func writeOutput(cString text: UnsafePointer<CChar>) { writeAll(UnsafeRawBufferPointer(start: text, count: strlen(text)), to: 1) }

    static func writeAll(_ bytes: [UInt8], to fd: Int32) { bytes.withUnsafeBytes { writeAll($0, to: fd) } }

    private static func writeAll(_ bytes: UnsafeRawBufferPointer, to fd: Int32) {
        var written = 0
        while written < bytes.count {
            let count = write(fd, bytes.baseAddress.map { $0 + written }, bytes.count - written)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return }
            written += count
        }
    }
}
