/// From when to when a server's certificate is valid, in seconds since 1970.
package struct CertificateTerm: Sendable, Equatable {
    private static let warningSecondsMin = 12 * 3600
    private static let warningSecondsMax = 14 * 86_400

    private let start: Int
    package let end: Int

    package init(start: Int, end: Int) {
        self.start = start
        self.end = end
    }

    /// Returns whether its renewal is overdue. Tools renew a certificate when a third of its term is left.
    func isEnding(now: Int) -> Bool { end - now < min(max((end - start) / 5, Self.warningSecondsMin), Self.warningSecondsMax) }
}
