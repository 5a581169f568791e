import EventLoop

/// Decides when a client counts as gone, whatever it waits for.
///
/// A client that has closed its connection looks like one that has only closed its sending side and still reads. Only a reply would show the
/// difference, and some replies never come.
public enum Departure {
    /// How long such a client may wait without getting a byte.
    static let patienceMilliseconds = 30_000

    /// - Parameters:
    ///   - hasEnded: whether the end of the client's input has been read.
    ///   - silentMilliseconds: how long nothing has been sent to the client, or received from it.
    ///   - router: the client's router, if it has one.
    public static func isGone(_ socket: StreamSocket, hasEnded: Bool, silentMilliseconds: Int, router: Router?) -> Bool {
        // Unsent output shows the difference by itself: the kernel of a client that has gone resets the connection.
        guard socket.unsentBytes == 0, silentMilliseconds > patienceMilliseconds || router?.withholdsNextReply == true else { return false }
        return hasEnded || socket.hasPeerLeftUnread
    }
}
