/// Tells when a client has last written, so that it finds its writes over another connection too.
///
/// Upstash's SDKs pass the value of `Upstash-Sync-Token` from one response to the next request. Source: https://upstash.com/docs/redis/howto/readyourwrites
public enum SyncToken {
    /// Times are only comparable within one process.
    private static let process = Array((String(UInt64.random(in: .min ... .max), radix: 36) + ".").utf8)

    /// - Parameter wroteAt: in monotonic milliseconds; 0 for never.
    public static func text(wroteAt: Int) -> [UInt8] { process + String(wroteAt).utf8 }

    /// Returns the time that a token means, at most `now`. What was written through another process may have been written just now.
    public static func time(_ token: [UInt8], now: Int) -> Int {
        guard !token.isEmpty else { return 0 }
        guard token.starts(with: process), let time = Int(String(decoding: token.dropFirst(process.count), as: UTF8.self)) else { return now }
        return min(max(0, time), now)
    }
}
