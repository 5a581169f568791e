import CLibevent
import Glibc

/// The user, the group and the id of this process.
public enum ProcessIdentity {
    public static var processID: Int32 { getpid() }

    /// Switches to another user and group for good, with that user's supplementary groups. Socket files and the log file change
    /// owner too.
    ///
    /// - Parameters:
    ///   - user: a user name; empty to change only the group.
    ///   - group: a group name; empty for the user's own group.
    ///   - files: paths of Unix sockets.
    /// - Throws: ``IOError`` if there is no such user or group, or if this process may not switch to it.
    public static func become(user: String, group: String, giving files: [String], _ log: LogFile?) throws(IOError) {
        guard !user.isEmpty || !group.isEmpty else { return }
        var userID = geteuid()
        var groupID = getegid()
        if !user.isEmpty {
            guard let entry = getpwnam(user) else { throw IOError("user \(user)", detail: "there is none") }
            userID = entry.pointee.pw_uid
            groupID = entry.pointee.pw_gid
        }
        if !group.isEmpty {
            guard let entry = getgrnam(group) else { throw IOError("group \(group)", detail: "there is none") }
            groupID = entry.pointee.gr_gid
        }
        // Drop the supplementary groups inherited from whoever started the process.
        if user.isEmpty, geteuid() == 0 { guard mg_set_only_group(groupID) == 0 else { throw IOError("group \(group)", errno) } }
        guard userID != geteuid() || groupID != getegid() else { return }
        for file in files { GuardedFile.give(socket: file, to: userID, groupID) }
        log?.give(to: userID, groupID)
        if !user.isEmpty { guard initgroups(user, groupID) == 0 else { throw IOError("groups of user \(user)", errno) } }
        guard setgid(groupID) == 0 else { throw IOError("group \(group)", errno) }
        guard setuid(userID) == 0 else { throw IOError("user \(user)", errno) }
    }

    /// Writes the id of this process to a file, readable for all and writable for its owner.
    ///
    /// - Throws: ``IOError`` if it cannot be written.
    public static func writeID(to path: String) throws(IOError) {
        let fd = try GuardedFile.open("pid file", path, O_WRONLY | O_CREAT, mode: 0o644)
        defer { close(fd) }
        // Truncate only after the file has passed the checks.
        guard ftruncate(fd, 0) == 0 else { throw IOError("pid file \(path)", errno) }
        StandardStreams.writeAll(Array("\(getpid())\n".utf8), to: fd)
    }

    /// Returns the process id in a file written by ``writeID(to:)``; nil if there is none.
    public static func readID(from path: String) -> Int32? {
        guard let fd = try? GuardedFile.open("pid file", path, O_RDONLY | O_NONBLOCK) else { return nil }
        defer { close(fd) }
        var bytes = [UInt8](repeating: 0, count: 32)
        let count = read(fd, &bytes, bytes.count)
        return count > 1 ? Int32(String(decoding: bytes[..<(count - 1)], as: UTF8.self)) : nil
    }

    /// Removes the file written by ``writeID(to:)``, unless another process has written its own id since.
    public static func removeID(at path: String) {
        if readID(from: path) == getpid() { unlink(path) }
    }
}
