import EventLoop

/// A connection of the watch that can show a changed password.
protocol RenewingConnection: AnyObject {
    /// Logs in again if the password has changed. Returns whether the connection still depends on a former one.
    func renewLogin() -> Bool
}

/// Lets the watch's connections try a changed password until their servers accept it.
final class WatchLogins {
    private struct Entry {
        weak var connection: (any RenewingConnection)?
    }

    private static let retryMilliseconds = 1000

    private let loop: EventLoop
    private var entries: [Entry] = []
    private var retry: LoopTimer?

    init(_ loop: EventLoop) { self.loop = loop }

    func add(_ connection: any RenewingConnection) {
        entries.removeAll { $0.connection == nil }
        entries.append(Entry(connection: connection))
    }

    func renew() {
        retry = nil
        for entry in entries where entry.connection?.renewLogin() == true { renewLater() }
    }

    func renewLater() { retry = retry ?? LoopTimer(loop, milliseconds: Self.retryMilliseconds) { [weak self] in self?.renew() } }
}
