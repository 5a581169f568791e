import Glibc

/// Wall-clock time in readable form.
public enum WallTime {
    /// Returns the UTC time, such as `2026-11-20T21:35:53.123Z`, for milliseconds since 1970.
    public static func text(milliseconds: Int) -> String {
        var seconds = time_t(milliseconds / 1000)
        var parts = tm()
        gmtime_r(&seconds, &parts)
        return String(unsafeUninitializedCapacity: 32) { text in
            text.withMemoryRebound(to: CChar.self) { strftime($0.baseAddress, $0.count, "%Y-%m-%dT%H:%M:%S.", &parts) }
        } + String(1000 + milliseconds % 1000).dropFirst() + "Z"
    }
}
