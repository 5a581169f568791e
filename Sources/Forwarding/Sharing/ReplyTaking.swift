/// How the sender of requests takes the replies that arrive together.
public enum ReplyTaking {
    /// All in one call.
    case together
    /// Each in a call of its own.
    case singly
    /// All in one call, with the end of each.
    case marked(ReplyEnds)

    public var ends: ReplyEnds? { if case .marked(let ends) = self { ends } else { nil } }
    public var isSingly: Bool { if case .singly = self { true } else { false } }
}

/// Where the replies end that are delivered in one call. An object, so that its memory serves all of them.
public final class ReplyEnds {
    /// The offset after each whole reply, from the first delivered byte on.
    public var offsets: [Int] = []

    public init() {}
}
