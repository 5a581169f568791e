import EventLoop
import Forwarding

/// The sender of requests on a ``SharedLink``.
public protocol SharedLinkUser: AnyObject {
    var replyTaking: ReplyTaking { get }
    /// Receives bytes of replies, in order. `count` replies end in them, and the last one may be incomplete. The bytes are valid
    /// during the call only.
    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink)
    /// Lets a user that takes replies singly take up to `countMax` whole ones from the start of `bytes`, none of them an error or a push. It
    /// may only buffer output meanwhile: another reply always follows by ``received(_:completing:from:)``.
    func takeLeading(_ bytes: Span<UInt8>, countMax: Int, from link: SharedLink) -> (count: Int, byteCount: Int)
    /// Returns the socket to which the user sends the bytes of its replies as they are; nil if it needs to see them.
    func socketForSplicing(from link: SharedLink) -> StreamSocket?
    /// `count` bytes of the current reply, never its last ones, have gone to that socket.
    func noteSpliced(_ count: Int)
    /// The current reply, of which ``received(_:completing:from:)`` has delivered a part, is a large one.
    func receivesLargeReply(from link: SharedLink)
    /// The link answers no more requests. `requests` are the verdicts on all of the user's requests in flight, in the order sent.
    ///
    /// - Parameter replyHasBegun: whether a part of the first one's reply was delivered.
    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink)
    /// A node of a cluster has answered the user's next request with an error by which it ran nothing.
    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink)
    /// A message that answers nothing has come for ``SharedLink/listener``.
    func receivedPush(_ message: Span<UInt8>, from link: SharedLink)
    /// The user's requests in flight, all of them reads, must run on another link, because a command holds up this one.
    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink)
    /// Whether the client has closed its connection, and waits only for what is in flight.
    var hasEnded: Bool { get }
    /// A write was not sent, because its client has ended. Nothing more may be sent for that client, or later writes would run without it.
    func writeWasDropped()
    /// Returns whether the client's library has timed out when a write has waited so long, and has kept the connection.
    func hasGivenUp(afterMilliseconds waited: Int) -> Bool
    /// The link has waited too long for the client to read.
    func linkGaveUpWaiting(_ link: SharedLink)
}

extension SharedLinkUser {
    public func takeLeading(_ bytes: Span<UInt8>, countMax: Int, from link: SharedLink) -> (count: Int, byteCount: Int) { (0, 0) }
    public func socketForSplicing(from link: SharedLink) -> StreamSocket? { nil }
    public func noteSpliced(_ count: Int) {}
    public func writeWasDropped() {}
    public func hasGivenUp(afterMilliseconds waited: Int) -> Bool { false }
    public func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {}
    public func receivedPush(_ message: Span<UInt8>, from link: SharedLink) {}
}
