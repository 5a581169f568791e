/// A second session, on another loop, that runs a client's commands as long as they need nothing but a shared link.
extension ClientSession {
    /// What a session has learned of the size of the client's replies.
    public struct Pace: Sendable {
        let window: Int
        let largeCountdown: UInt8
    }

    public var pace: Pace {
        get { Pace(window: window, largeCountdown: largeCountdown) }
        set { (window, largeCountdown) = (min(newValue.window, rules.inFlightMax), newValue.largeCountdown) }
    }

    /// Whether the client is between two requests, and ``state`` and ``pace`` are all that its next ones depend on.
    public var isPortable: Bool {
        inFlight == 0 && detour.isNone && isProven && largeCountdown == 0 && isAuthenticated && !keepsLink
            && state.identity != SessionState.unauthenticated
    }

    /// Returns whether a session with `other` rules would accept the same requests. A session keeps its rules through a reload.
    public func hasLimits(of other: SessionRules) -> Bool { rules === other || rules.limits == other.limits }

    /// Continues for a client whose own session is portable.
    public mutating func standIn(_ state: SessionState) { (self.state, isAuthenticated) = (state, true) }
}
