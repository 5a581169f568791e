/// How the sentinels currently back the adopted master. ``HoldPolicy`` decides by it whether commands may be sent.
package struct MasterBacking: Sendable, Equatable {
    /// Since when a majority has backed the master; see ``MasterAgreement/confirmedAt``.
    package var confirmedAt: Int?
    /// Whether the master still stands after a doubt; see ``MasterAgreement/isConfirmed(now:)``.
    package var isConfirmed: Bool
    /// Whether a server's hello channel names a newer master and the sentinels have not answered for it yet.
    package var isHelloPending: Bool
}

extension MasterAgreement {
    package mutating func backing(now: Int) -> MasterBacking {
        let isConfirmed = isConfirmed(now: now)
        return MasterBacking(confirmedAt: confirmedAt, isConfirmed: isConfirmed, isHelloPending: pendingHello != nil)
    }
}
