import Forwarding

/// What a link is for that carries one request or transaction alone.
public struct DedicatedUse: Equatable, Sendable {
    /// Whether the request has lost a link before, and may have caused that.
    public let isRerun: Bool
    /// What to change in its reply.
    public let translation: ReplyTranslation?
    /// Whether the link must be a new one, which shows that the server answers. Idle links may have ended together with one that was lost.
    let isNew: Bool

    public init(isRerun: Bool = false, translation: ReplyTranslation? = nil, isNew: Bool = false) {
        (self.isRerun, self.translation, self.isNew) = (isRerun, translation, isNew || isRerun)
    }
}
