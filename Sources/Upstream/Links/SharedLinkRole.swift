/// Whom a ``SharedLink`` serves.
enum SharedLinkRole {
    /// All clients of a group.
    case regular(SharedLinkGroup)
    /// The same clients, while bytes back up on the group's other links (``ExtraLinks``).
    case extra(SharedLinkGroup)
    /// One request or transaction.
    case dedicated(DedicatedUse)
    /// One router, which may have state on the link, such as watched keys. Only that router gives the link back.
    case own

    var group: SharedLinkGroup? {
        switch self {
        case .regular(let group), .extra(let group): group
        case .dedicated, .own: nil
        }
    }

    var use: DedicatedUse? { if case .dedicated(let use) = self { use } else { nil } }
    @inline(__always) var isExtra: Bool { if case .extra = self { true } else { false } }
    @inline(__always) var isDedicated: Bool { if case .dedicated = self { true } else { false } }
    @inline(__always) var isOwn: Bool { if case .own = self { true } else { false } }
    @inline(__always) var isShared: Bool { !isOwn && !isDedicated }
    var mayCallScripts: Bool { use.map { !$0.isRerun && $0.translation == nil } ?? isOwn }
}
