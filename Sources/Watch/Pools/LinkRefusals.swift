import Logging
import Logs

/// Tracks whether the master of a pool refuses the password of the clients' links. The watch's own connections may use another
/// password and don't notice.
struct LinkRefusals {
    /// How long a refusal counts unless it is repeated. While no client needs a link, no success would end it.
    private static let holdMilliseconds = 10_000
    private static let lineMilliseconds = 10_000

    private var refusedAt: Int?
    private var pace = LinePace(linesMax: 1, milliseconds: LinkRefusals.lineMilliseconds)

    /// Records and logs that the master has refused a link.
    ///
    /// - Parameters:
    ///   - settings: the settings with the links' credentials.
    ///   - words: the master's error.
    mutating func refused(_ pool: String, _ settings: String, _ words: String, _ log: Logger, now: Int) {
        refusedAt = now
        guard pace.takes(now: now) else { return }
        log.error("Redis refuses the login for clients' commands: see \(settings)", metadata: ["master": "\(pool)", "error": "\(words)"])
    }

    /// Records that the master has accepted a link, or that the links' password has changed.
    mutating func ended() { refusedAt = nil }

    func isRefused(now: Int) -> Bool { refusedAt.map { now - $0 < Self.holdMilliseconds } ?? false }
}
