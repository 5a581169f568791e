import Bytes

/// A sentinel's statement about a master: its address and its config epoch.
///
/// The sentinels assign an epoch to each failover by majority vote, so of two claims the one with the higher epoch is newer.
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/
package struct MasterClaim: Sendable, Hashable, CustomStringConvertible {
    package let endpoint: Endpoint
    package let epoch: UInt64

    package init(_ endpoint: Endpoint, epoch: UInt64) {
        self.endpoint = endpoint
        self.epoch = epoch
    }

    package var description: String { "\(endpoint) (epoch \(epoch))" }
}

/// Identifies a known sentinel: by its own id, or by its process or address if it tells none.
package struct SentinelID: Sendable, Hashable, Comparable, CustomStringConvertible {
    package let text: String
    package init(_ text: String) { self.text = text }
    package static func < (left: SentinelID, right: SentinelID) -> Bool { left.text < right.text }
    package var description: String { text }
}
