import Bytes

/// The truth values, which share a byte.
extension ClientSession {
    enum Flag: UInt8 { case isAuthenticated, hasLostScans, isRerunning, serverIsPaused, isOverdue, keepsLink, needsLinkForLogin, isMessageBegun }

    public internal(set) var isAuthenticated: Bool {
        get { flags[.isAuthenticated] }
        set { flags[.isAuthenticated] = newValue }
    }

    /// Whether the client's own link was lost since it last began a scan there: unmarked cursors may be another server's.
    var hasLostScans: Bool {
        get { flags[.hasLostScans] }
        set { flags[.hasLostScans] = newValue }
    }

    /// Whether the request being sent has lost a link before.
    public var isRerunning: Bool {
        get { flags[.isRerunning] }
        set { flags[.isRerunning] = newValue }
    }

    /// Whether CLIENT PAUSE blocks writes, so that none may hold up others on a shared link.
    public var serverIsPaused: Bool {
        get { flags[.serverIsPaused] }
        set { flags[.serverIsPaused] = newValue }
    }

    /// Whether the client's requests are refused, because they have waited too long. Those of a transaction are then answered one by one.
    public var isOverdue: Bool {
        get { flags[.isOverdue] }
        set { flags[.isOverdue] = newValue }
    }

    /// Whether only a part of a message has arrived on the own link.
    public var isMessageBegun: Bool {
        get { flags[.isMessageBegun] }
        set { flags[.isMessageBegun] = newValue }
    }

    /// Whether the client knows its own link's id (CLIENT ID), so that it must keep that link.
    public internal(set) var keepsLink: Bool {
        get { flags[.keepsLink] }
        set { flags[.keepsLink] = newValue }
    }

    /// Whether the command that needs a link is a login, so that the link need not carry the client's state. Nothing is sent after it until it is
    /// answered.
    public internal(set) var needsLinkForLogin: Bool {
        get { flags[.needsLinkForLogin] }
        set { flags[.needsLinkForLogin] = newValue }
    }
}
