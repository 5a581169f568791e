/// The state of a client that no link has. It must be given to a new link, or to a router, before the client's next command.
public struct Restoration {
    let record: ClientRecord
    let knownLinkIDs: KnownLinkIDs

    public var hasSubscriptions: Bool { record.standing.isSubscribed }
    public var topics: [ChannelTopic] { record.standing.topics }
    /// See ``LinkState/mayMissMessages``.
    public var mayMissMessages: Bool { record.standing.wanted.mayMissMessages }

    /// Returns what restores the state on a new link; nil while the client that gets the invalidations has no link.
    public func begin() -> RestoringLink? {
        let hasListener = record.standing.tracking?.followListener(knownLinkIDs) ?? true
        return hasListener ? RestoringLink(record.standing.wanted, transaction: record.transaction.queued) : nil
    }

    /// Notes that the link has the state. Returns what to send to the client.
    public func finish(_ session: inout ClientSession) -> [UInt8] {
        record.wasRestored()
        if record.standing.listensToInvalidations {
            session.keepsLink = true
        }
        guard let tracking = record.standing.tracking, tracking.listener == nil, session.state.protocolVersion == 3 else { return [] }
        // The client's cached keys may have changed unnoticed.
        return TrackingRequest.message(TrackingRequest.allKeys, protocolVersion: 3)
    }

    /// Removes the state, which a router keeps from now on. A router knows the listener to invalidations by its number.
    public func handOver() -> (state: LinkState, transaction: [UInt8]) {
        var wanted = record.standing.wanted
        if let listener = record.standing.tracking?.listener {
            let request: [[UInt8]] = wanted.options.tracking?.last ?? []
            wanted.options.tracking?.last = TrackingRequest.redirected(request, to: listener.value)
        }
        record.standing = StandingState()
        return (wanted, record.transaction.handOver())
    }
}
