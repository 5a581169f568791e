import Forwarding

/// Requests so large that copying one at once would hold up the loop.
extension SharedLink {
    /// Bytes that are sent at a time.
    private static var sliceBytes: Int { 512 << 10 }

    /// Sends `count` large requests, a slice at a time. The link must be ready, and used by `owner` only.
    public func submitLarge(_ requests: [UInt8], count: Int, for owner: RequestLedger.Owner) {
        (waitingSince, busySince) = (loop.nowMilliseconds, loop.nowMilliseconds)
        if let watched = context.watchedKeys { requests.withUnsafeBytes { noteWrites($0, count: count, watched) } }
        session.ledger.adopt(owner, requests, count: count, at: waitingSince)
        large = (requests, 0)
        sendSlice()
    }

    func sendSlice() {
        guard let link, let (bytes, sentBytes) = large, sentBytes < bytes.count, !session.isDisowned else { return }
        let end = min(bytes.count, sentBytes + Self.sliceBytes)
        large = (bytes, end)
        waitingSince = loop.nowMilliseconds
        bytes.withUnsafeBytes { link.sendSlice(UnsafeRawBufferPointer(rebasing: $0[sentBytes..<end])) }
    }

    /// Bytes of a large request that the link has not received yet.
    var largeBytesLeft: Int { large.map { $0.bytes.count - $0.sentBytes } ?? 0 }

    /// Returns the bytes of requests that have not reached the kernel.
    func unsentBytes(of link: UpstreamLink) -> Int { link.unsentBytes + largeBytesLeft }

    /// Ends a large request that was answered. If its last byte was not sent by then, no other client gets the link.
    func endLarge() {
        guard let bytes = large?.bytes, session.ledger.isEmpty else { return }
        if largeBytesLeft > 0 { spend() }
        large = nil
        context.discard(bytes)
    }
}
