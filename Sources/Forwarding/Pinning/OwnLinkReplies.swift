import Bytes
import RESP

/// Splits the replies on a client's own link, and extracts what the client's session needs of them.
public final class OwnLinkReplies {
    private var framer: ReplyFramer
    let nestingDepthMax: Int
    private var edges = ReplyEdges()
    /// Kept while the client runs MONITOR; set by ``monitors(_:_:)``.
    private var monitor: AnyObject?
    /// Removes the proxy's own commands from MONITOR's lines; nil if nothing is removed.
    public var monitorFilter: MonitorFilter?
    /// Bytes received of the current reply. If lines pass unread, 1 inside a line and 0 between two.
    public private(set) var partialBytes = 0
    private var beginning = ReplyBeginning()
    /// Set while the client's state from another link is being restored on this one.
    public var restoration: RestoringLink?

    public init(nestingDepthMax: Int) {
        self.nestingDepthMax = nestingDepthMax
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
    }

    /// Notes that the client runs MONITOR, until it leaves.
    ///
    /// - Parameter monitor: evaluated the first time; kept until then.
    public func monitors(_ traffic: OwnTraffic, _ monitor: @autoclosure () -> AnyObject) {
        guard self.monitor == nil else { return }
        self.monitor = monitor()
        monitorFilter = MonitorFilter(traffic)
    }

    /// Whether the link is between two replies, and no state is left here.
    public var isClean: Bool {
        partialBytes == 0 && beginning.isEmpty && restoration == nil && monitor == nil && framer.isBetweenReplies
    }

    /// Returns the held beginning of a reply followed by `bytes`, to be read in their place; nil if nothing is held back.
    public func joined(with bytes: UnsafeRawBufferPointer) -> [UInt8]? { beginning.isEmpty ? nil : beginning.joined(with: bytes) }

    // MARK: Lines that pass unread

    /// Notes bytes that pass unread, to know whether they end inside a line.
    public func passed(_ bytes: UnsafeRawBufferPointer) { partialBytes = bytes.last == ASCII.lineFeed ? 0 : 1 }

    private static let farewell = Array("+OK\r\n".utf8)
    /// The last bytes since QUIT was sent, which may be its reply.
    private var tail: [UInt8] = []

    /// Returns what of the bytes received since QUIT was sent cannot belong to its reply.
    public func beforeFarewell(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        var all = exchange(&tail, with: [])
        all.append(contentsOf: bytes)
        let count = max(0, all.count - Self.farewell.count)
        tail = Array(all[count...])
        return Array(all[..<count])
    }

    /// The bytes that were held back; nil if they are the reply to QUIT, so that nothing is missing.
    public var unfinishedTail: [UInt8]? { tail == Self.farewell ? nil : tail }

    // MARK: Replies

    public enum Outcome {
        /// A whole reply ends before this offset.
        case reply(marker: UInt8, end: Int, edges: ReplyEdges)
        /// The bytes end inside a reply, or after one.
        case incomplete
        /// The same, and the beginning of the reply is held back.
        case held
        /// Up to this offset the bytes are a push that nobody asked for, or part of one. The client must not get it.
        case discarded(end: Int)
        /// The rest cannot be split into replies, and is passed on as it is.
        case unreadable
    }

    /// Looks for the end of the next reply in `bytes` from `start` on.
    ///
    /// - Parameters:
    ///   - reading: how much of the reply the session must see.
    ///   - dropsPushes: whether the server has no reason to send pushes on the link.
    public func advance(_ bytes: Span<UInt8>, from start: Int, _ reading: ReplyReading, dropsPushes: Bool) -> Outcome {
        if partialBytes == 0 { isDiscarding = dropsPushes && bytes[start] == UInt8(ascii: ">") }
        return isDiscarding ? discard(bytes, from: start) : read(bytes, from: start, reading)
    }

    /// How many of the next bytes are the content of a string that may go to the client unread. The edges of the reply never are.
    public var skippableBytes: Int {
        partialBytes > ReplyEdges.edgeBytes && !isDiscarding && restoration == nil ? max(0, framer.skippableBytes - ReplyEdges.edgeBytes) : 0
    }

    /// Notes that `count` of the ``skippableBytes`` have gone to the client.
    public func skip(_ count: Int) {
        framer.skip(count)
        partialBytes += count
    }

    /// Whether the current reply is a push that nobody asked for.
    private var isDiscarding = false

    private func discard(_ bytes: Span<UInt8>, from start: Int) -> Outcome {
        switch framer.advance(bytes, from: start) {
        case .malformed: return .unreadable
        case .incomplete:
            partialBytes += bytes.count - start
            return .discarded(end: bytes.count)
        case .reply(_, let end):
            partialBytes = 0
            return .discarded(end: end)
        }
    }

    private func read(_ bytes: Span<UInt8>, from start: Int, _ reading: ReplyReading) -> Outcome {
        switch framer.advance(bytes, from: start) {
        case .malformed: return .unreadable
        case .incomplete:
            let rest = bytes.extracting(start..<bytes.count)
            if partialBytes == 0, rest.count > 0, beginning.hold(rest) {
                framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
                return .held
            }
            partialBytes += rest.count
            if reading == .all { edges.append(rest) }
            return .incomplete
        case .reply(let marker, let end):
            let isWhole = partialBytes == 0
            partialBytes = 0
            guard reading == .all || reading == .errors && isWhole && marker == UInt8(ascii: "-") else {
                return .reply(marker: marker, end: end, edges: ReplyEdges())
            }
            if isWhole { return .reply(marker: marker, end: end, edges: ReplyEdges(whole: bytes.extracting(start..<end))) }
            edges.append(bytes.extracting(start..<end))
            defer { edges.removeAll() }
            return .reply(marker: marker, end: end, edges: edges)
        }
    }
}

/// Keeps ``OwnLinkReplies`` for reuse. Most clients need their own link for one transaction or one call only.
public final class OwnLinkRepliesReserve {
    private var reserve: [OwnLinkReplies] = []
    private static let countMax = 64

    public init() {}

    public func take(nestingDepthMax: Int) -> OwnLinkReplies {
        guard let replies = reserve.popLast(), replies.nestingDepthMax == nestingDepthMax else {
            return OwnLinkReplies(nestingDepthMax: nestingDepthMax)
        }
        return replies
    }

    public func recycle(_ replies: OwnLinkReplies) { if replies.isClean, reserve.count < Self.countMax { reserve.append(replies) } }
}
