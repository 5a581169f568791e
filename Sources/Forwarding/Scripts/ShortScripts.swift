import Bytes

/// The scripts and functions that may use the shared links of one pool on one loop, because their calls have been short.
///
///     own links ──several short calls, and the server keeps line ends out of errors──▶ shared link ──slow calls──▶ own links
///
/// One call of each script at a time is timed, from its request to the beginning of its reply.
public final class ShortScripts {
    /// A script as clients call it: by its text, its digest or a function's name.
    public struct Name: Hashable, Sendable {
        private let hash: UInt64

        /// Returns nil for a text whose first line could put a line end into the server's error.
        public init?(_ argument: Span<UInt8>) {
            if argument.begins(with: "#!") {
                let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: argument) ?? argument.count
                for index in 0..<end where argument[index] == UInt8(ascii: "\\") || argument[index] == ASCII.carriageReturn { return nil }
            }
            hash = argument.withUnsafeBytes { SipHash.hash($0).0 }
        }
    }

    /// Whether a failing script can make up further replies, which other clients would get; see ``CommandKind/mayForgeReplies``.
    public enum Server: Sendable { case unknown, asked, safe, unsafe }

    private struct Timing {
        let name: Name
        let owner: RequestLedger.Owner
        var since: Int
        let callsBefore: Int
        var repliesBefore: Int
    }

    /// A short call adds one to a script's credit. One slow call may be the machine's fault, so it takes only a part away.
    private static let (creditMin, creditMax, penalty) = (8, 16, 4)
    /// Calls wait for each other, so their time is divided among those that overlap, up to this many.
    private static let overlapMax = 16
    private static let (scriptsMax, timingsMax) = (1024, 8)
    /// A call without a reply for this long has lost its client, or is slow.
    private static let overdueMicroseconds = 1_000_000

    private var credits: [Name: Int] = [:]
    private var timings: [Timing] = []
    private var callCount = 0
    public var server = Server.unknown
    /// The users who may not ask the server that; see ``SessionState/identity``.
    public var usersWithoutEval: Set<Int> = []
    /// The longest short call, in microseconds; 0 if no script shares a link.
    public var limitMicroseconds: Int
    /// What any reply may take, for the way to the server and back. That is not the script's time.
    public var travelMicroseconds = 0

    public init(limitMicroseconds: Int = 0) { self.limitMicroseconds = limitMicroseconds }

    /// Whether ``repliesArrived(_:isError:for:now:)`` has anything to do.
    public var isTiming: Bool { !timings.isEmpty }

    public func isShort(_ name: Name) -> Bool { limitMicroseconds > 0 && credits[name] ?? 0 >= Self.creditMin }

    /// Notes a call that is being sent.
    ///
    /// - Parameters:
    ///   - repliesBefore: how many replies its client awaits before this one.
    ///   - now: monotonic microseconds.
    public func called(_ name: Name, by owner: RequestLedger.Owner, after repliesBefore: Int, now: Int) {
        defer { callCount &+= 1 }
        if let oldest = timings.first, now - oldest.since - travelMicroseconds > Self.overdueMicroseconds {
            credits[timings.removeFirst().name] = nil
        }
        guard limitMicroseconds > 0, timings.count < Self.timingsMax, !timings.contains(where: { $0.name == name || $0.owner == owner }) else {
            return
        }
        timings.append(Timing(name: name, owner: owner, since: now, callsBefore: callCount, repliesBefore: repliesBefore))
    }

    /// Times the call of `owner` from `now` on: the wait for a link is not the script's time.
    public func linkBecameReady(for owner: RequestLedger.Owner, now: Int) {
        guard let index = timings.firstIndex(where: { $0.owner == owner }) else { return }
        timings[index].since = now
    }

    /// Notes bytes for `owner` in which `count` replies end.
    ///
    /// - Parameter isError: whether they begin with an error. That is no short call: the script may not have run at all.
    public func repliesArrived(_ count: Int, isError: Bool, for owner: RequestLedger.Owner, now: Int) {
        guard let index = timings.firstIndex(where: { $0.owner == owner }) else { return }
        guard timings[index].repliesBefore < max(1, count) else {
            timings[index].repliesBefore -= count
            return
        }
        let timing = timings.remove(at: index)
        let microseconds = (now - timing.since - travelMicroseconds) / max(1, min(Self.overlapMax, callCount &- timing.callsBefore))
        let credit = credits[timing.name] ?? 0
        if microseconds >= limitMicroseconds {
            let isLost = credit <= Self.penalty || microseconds / Self.overlapMax >= limitMicroseconds
            credits[timing.name] = isLost ? nil : credit - Self.penalty
        } else if !isError {
            // Some programs make a new script for each call.
            if credit == 0, credits.count >= Self.scriptsMax { credits = [:] }
            credits[timing.name] = min(Self.creditMax, credit + 1)
        }
    }

    /// Forgets all scripts, because the server has done so, or is another one.
    public func forget() { (credits, timings) = ([:], []) }
}
