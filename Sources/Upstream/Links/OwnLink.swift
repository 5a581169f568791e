import Cache
import Forwarding

/// A client's own link, and the reader of its replies. An object, because most clients have none.
public final class OwnLink {
    public let link: UpstreamLink
    public let replies: OwnLinkReplies
    /// The remembered keys that unanswered requests may change, or a transaction.
    public var touched = TouchedKeys()
    /// Whether the link is held so that CLIENT LIST shows the client's name.
    public let showsName: Bool

    public init(link: UpstreamLink, replies: OwnLinkReplies, showsName: Bool = false) {
        self.link = link
        self.replies = replies
        self.showsName = showsName
    }
}
