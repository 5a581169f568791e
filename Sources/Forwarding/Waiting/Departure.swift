/// How far a client of either frontend has left, and what that means for its *tail*: the requests that no link has taken yet.
///
///     unseen ──the end comes before the client has waited──▶ awaitsReplies ──a write is dropped──┐
///        └──it comes in a stall──▶ doubted ──it still reads──▶ resumed ──its socket fails────────┤
///                                     └──it had fallen silent, or nothing shows that it reads─▶ gaveUp
///
/// A direct client's short tail would run ahead of whatever the program writes next. So in a stall it goes out at once, past all limits that
/// only spare other clients. The stages decide about what cannot go even then, and about a long tail: Redis would run that in turns with the
/// program's next writes, and only while the client takes its replies. An end in a hold drops the tail, since the hold may end before the next reply.
///
/// Every idle client has one, so it takes one byte.
public struct Departure: Sendable {
    /// What the end of the client's input means.
    public enum Stage: UInt8, Sendable {
        case unseen
        /// The client still reads, as in `printf … | nc`. All its requests run.
        case awaitsReplies
        /// The same after a doubt. A TCP proxy may have answered in the client's place, and then ends the connection a moment later.
        case resumed
        /// The client may have run into its timeout. Its tail waits until a reply shows whether it still reads.
        case doubted
        /// The client has run into its timeout, has left in a hold, or has had a write dropped. What is sent now could overwrite its next writes.
        case gaveUp
        /// The same, and the client has given up its links too. It stays only for its errors.
        case leftInHold
        /// The same, because its next reply has not come.
        case waitedInVain

        /// Whether no further request may be sent.
        @inlinable public var stopsRequests: Bool { rawValue >= Stage.doubted.rawValue }
    }

    public enum Action: Equatable, Sendable {
        /// Carry out the verdict of ``ClientWait``.
        case judgeWait
        /// Lift the client's limits, send what can be sent, and review the client again.
        case sendTail
        /// The client still reads, so its requests go on.
        case resume
    }

    @usableFromInline enum Flag: UInt8 {
        case hasEnded = 3
        case isOrphan, hasAborted, isChecked, sendsTail
    }

    /// How much longer than usual a client must have had no reply for a stall. Timeouts begin at about 50 ms.
    public static let stallMilliseconds: Int = 40

    /// What Redis reads of one connection before it turns to the next (`PROTO_IOBUF_LEN`).
    private static let shortTailBytesMax: Int = 16 << 10

    /// The stage, in the bits below the flags.
    @usableFromInline var bits: UInt8 = 0
    @inlinable static var stageMask: UInt8 { (1 &<< Flag.hasEnded.rawValue) &- 1 }

    public init() {}

    @inlinable subscript(flag: Flag) -> Bool {
        get { bits & (1 &<< flag.rawValue) != 0 }
        set { bits = newValue ? bits | (1 &<< flag.rawValue) : bits & ~(1 &<< flag.rawValue) }
    }

    // MARK: State

    public private(set) var stage: Stage {
        get { Stage(rawValue: bits & Self.stageMask) ?? .unseen }
        set { bits = bits & ~Self.stageMask | newValue.rawValue }
    }

    @inlinable public var stopsRequests: Bool { bits & Self.stageMask >= Stage.doubted.rawValue }
    @inlinable public var isDoubted: Bool { bits & Self.stageMask == Stage.doubted.rawValue }
    @inlinable public var hasGivenUp: Bool { bits & Self.stageMask >= Stage.gaveUp.rawValue }
    public var hasLeftServers: Bool { stage == .leftInHold || stage == .waitedInVain }
    /// Why the requests of a client that has given up are dropped.
    public var dropReason: CloseReason { stage == .waitedInVain ? .halfClosed : .leftInHold }
    /// Whether the end of the client's input has been read.
    @inlinable public var hasEnded: Bool { self[.hasEnded] }
    /// Whether the socket has failed, and the connection stays only until the client's last writes have run.
    public var isOrphan: Bool { self[.isOrphan] }
    /// Whether such a client has reset its connection without closing it first.
    public var hasAborted: Bool { self[.hasAborted] }
    /// Whether a ``DepartureCheck`` is due or running.
    @inlinable public var isChecked: Bool { self[.isChecked] }
    /// Whether the client's limits are lifted.
    @inlinable public var sendsTail: Bool { self[.sendsTail] }

    /// Returns whether the tail counts as held, whatever the servers do.
    ///
    /// - Parameter isStalled: whether the client has waited beyond the grace.
    public func holdsTail(isStalled: Bool) -> Bool {
        let wasEndBehindHeldRequests: Bool = hasEnded && isChecked
        // A reset discards what a direct client has not delivered yet, so its requests go on only while they make progress.
        return wasEndBehindHeldRequests || hasAborted && isStalled
    }

    // MARK: Events

    public mutating func inputEnded() { self[.hasEnded] = true }

    /// Notes that the socket has failed while Redis lacks some of the client's writes. On a direct connection they would run.
    public mutating func socketFailedBeforeWrites(wasReset: Bool) {
        self[.hasAborted] = wasReset && !hasEnded
        self[.hasEnded] = true
        self[.isOrphan] = true
        stage = stage == .resumed ? .gaveUp : stage
    }

    /// Notes that a request of the client has been dropped, so that no later one may run.
    public mutating func requestWasDropped() { stage = hasGivenUp ? stage : .gaveUp }

    public mutating func leftServers(for reason: CloseReason) {
        assert(!hasLeftServers, "Cannot give up a client's links twice")
        stage = reason == .halfClosed ? .waitedInVain : .leftInHold
    }

    public mutating func checkBegan() { self[.isChecked] = true }
    public mutating func checkEnded() { self[.isChecked] = false }

    /// Takes another look at a client whose input has ended, or that is doubted. The closures are evaluated only if they matter, which is rare.
    ///
    /// - Parameter writeBytes: the length of the tail, as far as it has been read; nil if it can have no effect.
    public mutating func reviewed(
        _ peer: ClientWait.Peer, _ wait: @autoclosure () -> ClientWait, writeBytes: @autoclosure () -> Int?, _ end: @autoclosure () -> InputEnd
    ) -> Action {
        let isStalled: Bool = peer.input != .open && peer.silentMilliseconds > peer.stallMilliseconds && !peer.hasUnsentOutput
        var hasLongTail: Bool = false
        if isStalled, !sendsTail, !stopsRequests, wait() == .inFlight, let byteCount = writeBytes() {
            hasLongTail = byteCount > Self.shortTailBytesMax || peer.input == .endsUnread
            guard hasLongTail else {
                self[.sendsTail] = true
                return .sendTail
            }
        }
        switch stage {
        case .unseen where peer.input == .ended && peer.isInHold && wait() == .inFlight && writeBytes() != nil: stage = .gaveUp
        case .unseen where peer.input != .open:
            let isWaiting: Bool = isStalled && !peer.wantsNoReplies && [.inFlight, .redirected].contains(wait())
            stage = isWaiting ? firstStage(end(), peer, hasLongTail: hasLongTail) : .awaitsReplies
        case .doubted:
            stage = Self.stage(asking: end(), ifNothingAsks: .gaveUp)
            guard stage == .awaitsReplies else { return .judgeWait }
            stage = .resumed
            return .resume
        default: break
        }
        return .judgeWait
    }

    private func firstStage(_ end: InputEnd, _ peer: ClientWait.Peer, hasLongTail: Bool) -> Stage {
        // An unread end may have arrived right after the last review.
        let unnoticedMilliseconds: Int = max(end.ageMilliseconds ?? 0, peer.input == .endsUnread ? ClientWait.reviewMilliseconds : 0)
        // A short wait counts only if there are writes to overtake, and if the proxy's own delay is known.
        let waitMilliseconds: Int = (sendsTail || hasLongTail) && end.ageMilliseconds != nil ? peer.stallMilliseconds : peer.graceMilliseconds
        guard peer.silentMilliseconds - unnoticedMilliseconds > waitMilliseconds else { return .awaitsReplies }
        // A load ends with its last request, and a timeout comes later. Behind a TCP proxy, a short tail would have run before that shows.
        guard end.gapMilliseconds <= peer.graceMilliseconds else { return hasLongTail ? Self.stage(asking: end, ifNothingAsks: .gaveUp) : .gaveUp }
        // Nothing can ask while a new client waits for its link, so the end's time decides alone. TLS sends an alert before any end.
        return Self.stage(asking: end, ifNothingAsks: end.isPlainTCP ? .awaitsReplies : .gaveUp)
    }

    /// In doubt, the next reply asks the client's kernel.
    private static func stage(asking end: InputEnd, ifNothingAsks fallback: Stage) -> Stage {
        switch end.reading {
        case .awaitsAcknowledgement: .doubted
        case .unasked: fallback
        case .goesOn: .awaitsReplies
        case .over: .gaveUp
        }
    }
}
