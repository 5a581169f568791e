import Forwarding
import RESP

/// Asks Redis whether a returned link is clean, before another client gets it (`redis.check_links`).
///
///     returned ──CLIENT INFO──▶ clean ──▶ idle
///                    └────────▶ not clean: logged with the last commands on it, and closed
final class LinkCheck: UpstreamLinkOwner {
    private unowned let pool: UpstreamPool
    private let expected: CleanLink
    private let done: (UpstreamLink) -> Void
    private let failed: (UpstreamLink, [String]) -> Void
    private var replies = ReplyStream(bytesMax: 64 << 10)

    /// - Parameters:
    ///   - done: called if the link is clean, or its user may not ask.
    ///   - failed: called with the differences if it is not clean.
    init(
        _ pool: UpstreamPool, _ link: UpstreamLink, expecting expected: CleanLink, done: @escaping (UpstreamLink) -> Void,
        failed: @escaping (UpstreamLink, [String]) -> Void
    ) {
        self.pool = pool
        self.expected = expected
        self.done = done
        self.failed = failed
        link.lend(to: self)
        link.send(CommandWriter.encode("CLIENT", "INFO"))
    }

    func linkBecameReady(_ link: UpstreamLink) {}
    func linkDrained(_ link: UpstreamLink) {}
    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {}

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            while let reply = try replies.next() {
                // Messages that answer nothing are skipped.
                if reply.elements != nil { continue }
                guard let text = reply.text.map({ Array($0.utf8) }) else { return done(link) }
                let differences = expected.differences(from: text.span)
                return differences.isEmpty ? done(link) : failed(link, differences)
            }
        } catch {
            failed(link, ["unreadable reply: \(error.kind)"])
        }
    }
}
