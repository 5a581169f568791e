import CLibevent

/// What the kernel knows of the peer before anything is read.
extension StreamSocket {
    /// Whether the peer has left, even if that has not been read yet.
    public var hasPeerLeft: Bool { phase == .open && mg_peer_has_left(fd) != 0 }
    /// Whether bytes, or their end, wait in the kernel.
    public var hasUnreadInput: Bool { phase == .open && mg_is_readable(fd) != 0 }
    /// Whether the peer has left unnoticed while reading is paused.
    public var hasPeerLeftUnread: Bool { !isReadingWanted && hasPeerLeft }
}
