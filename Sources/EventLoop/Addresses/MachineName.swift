import Glibc

/// The name of this machine or container.
public enum MachineName {
    private static let bytesMax = 256

    /// Returns the host name (gethostname(2)); empty if the kernel has none.
    public static func current() -> String {
        var buffer = [CChar](repeating: 0, count: bytesMax + 1)
        guard gethostname(&buffer, bytesMax) == 0 else { return "" }
        return String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}
