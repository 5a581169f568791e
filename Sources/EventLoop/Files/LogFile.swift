import Glibc

/// A file to which log lines are appended, from any thread.
public final class LogFile: Sendable {
    let fd: Int32
    private let path: String
    private let syncsEachLine: Bool

    /// Opens or creates the file at `path`, readable and writable only for its owner.
    ///
    /// - Parameter syncsEachLine: whether ``write(_:)`` waits until the lines are on disk.
    /// - Throws: ``IOError`` if it cannot be opened.
    public init(_ path: String, syncsEachLine: Bool) throws(IOError) {
        self.path = path
        self.syncsEachLine = syncsEachLine
        fd = try Self.open(path)
    }

    deinit { close(fd) }

    private static func open(_ path: String) throws(IOError) -> Int32 {
        try GuardedFile.open("log file", path, O_WRONLY | O_APPEND | O_CREAT, mode: 0o600)
    }

    /// Reopens the path after the file was moved away (log rotation). If that fails, the old file stays in use.
    public func reopen() throws(IOError) {
        let new = try Self.open(path)
        // The descriptor's number stays the same, so writers need not know.
        if dup2(new, fd) >= 0 { _ = fcntl(fd, F_SETFD, FD_CLOEXEC) }
        close(new)
    }

    /// Appends whole lines.
    func write(_ lines: [UInt8]) {
        StandardStreams.writeAll(lines, to: fd)
        if syncsEachLine { fdatasync(fd) }
    }

    /// Changes the owner of the file.
    func give(to user: uid_t, _ group: gid_t) { _ = fchown(fd, user, group) }
}
