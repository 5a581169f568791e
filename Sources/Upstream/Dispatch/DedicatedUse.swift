import Forwarding

/// What a link is for that carries one request or transaction alone.
public struct DedicatedUse: Equatable, Sendable {
    /// Whether the request has lost a link before, and may have caused that.
    public let isRerun: Bool
    /// What to change in its reply.
    public let translation: ReplyTranslation?
    /// Whether the link must have been opened since the last loss, which shows that the server answers. Idle links may have ended together with one that was lost.
    let isNew: Bool

    /// Whether the link is among the few for second tries. A blocking read needs a link in any case, and would keep its place for long.
    let countsAsRerun: Bool

    public init(isRerun: Bool = false, blocks: Bool = false, translation: ReplyTranslation? = nil, isNew: Bool = false) {
        countsAsRerun = isRerun && !blocks
        (self.isRerun, self.translation, self.isNew) = (isRerun, translation, isNew || isRerun)
    }
}
