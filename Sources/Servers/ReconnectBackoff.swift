/// The growing pause between connection attempts, with jitter so that many proxies don't reconnect in step.
package struct ReconnectBackoff: Sendable {
    /// Upper limit of any pause.
    private static let boundMilliseconds = 86_400_000

    private let minMilliseconds: Int
    private let maxMilliseconds: Int
    private var exponent = 0

    package init(minMilliseconds: Int, maxMilliseconds: Int) {
        self.minMilliseconds = min(max(1, minMilliseconds), Self.boundMilliseconds)
        self.maxMilliseconds = min(max(self.minMilliseconds, maxMilliseconds), Self.boundMilliseconds)
    }

    /// Returns the pause before the next attempt. It doubles each time, less a random part of up to a quarter.
    ///
    /// - Parameter ceiling: a lower limit than the configured maximum, for times when waiting is expensive.
    package mutating func next(random: UInt64, ceilingMilliseconds ceiling: Int = .max) -> Int {
        let full = max(1, min(maxMilliseconds, ceiling, minMilliseconds << min(exponent, 16)))
        exponent = min(exponent + 1, 16)
        return max(1, full - Int(random % UInt64(full / 4 + 1)))
    }

    /// Resets the pause after a successful connection.
    package mutating func succeeded() { exponent = 0 }
}
