/// Learns of the few replies on a shared link that an operator may ask about.
public protocol ReplyObserver: AnyObject {
    func sawError(_ error: Span<UInt8>, for owner: RequestLedger.Owner)
    /// A reply has at least ``SharedLinkSession/notableReplyBytes``.
    func sawLargeReply(_ byteCount: Int, to request: Span<UInt8>, for owner: RequestLedger.Owner)
    /// A link has ended without the reply to `request`, which is empty if it was not kept.
    func lost(_ request: Span<UInt8>, _ verdict: ReturnedRequest, of owner: RequestLedger.Owner)
}
