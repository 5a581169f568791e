import Bytes

/// The servers of a master's group: those that a majority of its sentinels has named, as master or as replica.
///
/// A single sentinel cannot make a server known. An unknown server is never queried, and no password is sent to it.
struct KnownServers: Sendable {
    /// How long a server stays known after a majority has stopped naming it. Only time in which a majority answers counts.
    private static let forgetAfterMilliseconds = 60_000
    /// Most servers kept; a group has a few.
    private static let countMax = 512

    /// When a majority last named each server.
    private var namedAt: [Endpoint: Int] = [:]
    private var lookedAt: Int?

    func contains(_ endpoint: Endpoint) -> Bool { namedAt[endpoint] != nil }

    /// Records a sentinel's answer. A server becomes known once a majority names it.
    ///
    /// - Parameters:
    ///   - named: the servers that this sentinel names.
    ///   - answers: the servers named by each sentinel with a recent answer, including this one.
    ///   - keeping: the adopted master, which always stays known.
    mutating func record(_ named: Set<Endpoint>, among answers: [Set<Endpoint>], majority: Int, keeping: Endpoint?, now: Int) {
        guard answers.count >= majority else { return }
        for endpoint in named where answers.count(where: { $0.contains(endpoint) }) >= majority {
            if namedAt.count < Self.countMax || namedAt[endpoint] != nil { namedAt[endpoint] = now }
        }
        let sinceLook = now - (lookedAt ?? now)
        guard lookedAt == nil || sinceLook >= Self.forgetAfterMilliseconds / 10 else { return }
        // Without a majority of answers no server could be named, so that time does not count.
        let wasBlind = sinceLook > Self.forgetAfterMilliseconds
        lookedAt = now
        namedAt = wasBlind ? namedAt.mapValues { _ in now } : namedAt.filter { now - $0.value <= Self.forgetAfterMilliseconds || $0.key == keeping }
    }
}
