import EventLoop
import Forwarding

/// Settled links that are ready for clients that need their own: some at all times, and more for a while after use.
final class IdleLinks: UpstreamLinkOwner {
    /// Number of links that are always kept ready.
    var warmCount: Int
    /// How long other links are kept after use.
    var timeoutMilliseconds: Int
    /// Called when an idle link is lost.
    var wasLost: ((UpstreamLink, LinkEnd) -> Void)?
    /// The most recently used link is the last.
    private var links: [UpstreamLink] = []
    private var demand = LinkDemand()
    /// The next idle link, while it is being opened.
    var settling: UpstreamLink?

    init(warmCount: Int, timeoutMilliseconds: Int) {
        self.warmCount = warmCount
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    var count: Int { links.count }

    /// The state of the next link to open; nil if there are enough.
    var missing: SessionState? {
        guard settling == nil else { return nil }
        return demand.first { count(carrying: $0) < countWanted(of: $0) }
    }

    private func countWanted(of state: SessionState) -> Int { demand.count(of: state, most: (warmCount + 1) / 2) }
    private func count(carrying state: SessionState) -> Int { links.count { $0.carried.shared == state } }

    /// Notes that clients need links with `state`.
    func expect(_ state: SessionState) { demand.expect(state) }

    /// Whether an idle link has the proxy's own identity.
    var holdsOwn: Bool { links.contains { $0.carried.identity == 0 && !$0.isHeld } }

    /// Removes and returns a link with the user of `state`, preferably one that already has that state.
    func take(carrying state: SessionState) -> UpstreamLink? {
        expect(state)
        // The name can be changed without waiting for the reply, the rest cannot.
        if let index = links.lastIndex(where: { $0.carried == state && !$0.isHeld })
            ?? links.lastIndex(where: { $0.carried.agrees(with: state) && !$0.isHeld })
        {
            return links.remove(at: index)
        }
        demand.wasShort(of: state)
        // Other users may not be allowed to change the rest. For them, a new link is set up before it is authenticated.
        return links.lastIndex { $0.carried.identity == state.identity && state.identity <= 0 && !$0.isHeld }.map { links.remove(at: $0) }
    }

    /// Removes and returns a link for a question of the pool itself.
    func takeAny() -> UpstreamLink? { links.lastIndex { !$0.isHeld && $0.isReady }.map { links.remove(at: $0) } }

    /// Removes and returns a link for the last commands to a former master, even if sending is held.
    func takeMessenger() -> UpstreamLink? {
        links.lastIndex { $0.isReady && $0.unsentBytes == 0 && $0.carried.identity == 0 }.map { links.remove(at: $0) }
    }

    func add(_ link: UpstreamLink) { links.append(link) }

    func removeAll() {
        demand = LinkDemand()
        links = []
        settling = nil
    }

    /// Closes the oldest link to make room for another.
    func releaseOldest() {
        if !links.isEmpty { links.removeFirst().release() }
    }

    /// Closes links that nobody may get any longer.
    func releaseSpent() {
        while let index = links.firstIndex(where: \.isSpent) { links.remove(at: index).release() }
        if settling?.isSpent == true { settling.take()?.release() }
    }

    /// Closes links that were not used since `limit`, in monotonic milliseconds.
    func release(unusedSince limit: Int) {
        while let index = links.firstIndex(where: { $0.isReady && $0.idleSince < limit }) { links.remove(at: index).release() }
    }

    /// Closes surplus links that were idle for longer than the timeout.
    func sweep(now: Int) {
        while links.count > warmCount {
            let surplus = links.firstIndex { link in
                now - link.idleSince > timeoutMilliseconds
                    && count(carrying: link.carried.shared) > countWanted(of: link.carried)
            }
            guard let surplus else { return }
            links.remove(at: surplus).release()
        }
    }

    func linkBecameReady(_ link: UpstreamLink) {
        settling = nil
        links.append(link)
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) { link.abandon("bytes that nobody asked for") }
    func linkDrained(_ link: UpstreamLink) {}

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        if settling === link {
            settling = nil
            // If the server refuses a state for good, it is not tried again until a client needs it. A busy server may accept it
            // next time.
            if case .handshake(.refused(let words)) = reason, !words.hasPrefix("BUSY"), !words.hasPrefix("LOADING") {
                demand.forget(link.carried)
            }
        } else {
            wasLost?(link, reason)
        }
        links.removeAll { $0 === link }
    }
}
