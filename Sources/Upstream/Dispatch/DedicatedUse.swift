import Forwarding

/// What a link is for that carries one request or transaction alone.
public struct DedicatedUse: Equatable, Sendable {
    /// Whether the request has lost a link before, and may have caused that.
    public let isRerun: Bool
    /// What to change in its reply.
    public let translation: ReplyTranslation?

    public init(isRerun: Bool = false, translation: ReplyTranslation? = nil) { (self.isRerun, self.translation) = (isRerun, translation) }
}
