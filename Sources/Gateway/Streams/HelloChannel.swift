import Bytes
import RESP

/// The channel on which sentinels announce the master. Anyone who can publish there can pose as a sentinel, so no client may.
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
enum HelloChannel {
    /// Returns whether the command `name` with the first argument `channel` publishes on it.
    static func isPublishedTo(by name: Span<UInt8>, _ channel: Span<UInt8>) -> Bool {
        guard channel.spells(SentinelChannel.hello) else { return false }
        return ASCII.equalsIgnoringCase(name, "PUBLISH") || ASCII.equalsIgnoringCase(name, "SPUBLISH")
    }
}
