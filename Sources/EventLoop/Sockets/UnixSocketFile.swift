import CLibevent
import Glibc
import Synchronization

/// The file of a listening Unix socket. It is removed along with this object, unless another file has taken its place.
final class UnixSocketFile: Sendable {
    private let path: String
    private let device: dev_t
    private let inode: ino_t
    private let isLeft = Atomic(false)

    /// Binds `fd` with `bind` and takes ownership of the file that this creates at `path`. The umask gives the file its mode from
    /// the start: a later chmod by path could hit a file that somebody else has put there.
    ///
    /// - Parameter mode: file mode; whoever may write may connect.
    /// - Throws: ``IOError`` from `bind`, or if the file is not there afterwards.
    init(_ path: String, mode: Int, binding bind: () throws(IOError) -> Void) throws(IOError) {
        let before = umask(~mode_t(truncatingIfNeeded: mode) & 0o777)
        defer { umask(before) }
        try bind()
        var status = stat()
        guard lstat(path, &status) == 0 else { throw IOError("listen on unix:\(path)", errno) }
        self.path = path
        device = status.st_dev
        inode = status.st_ino
    }

    /// Takes ownership of the file of a socket bound by another process; nil if there is none.
    init?(inherited path: String) {
        var status = stat()
        guard lstat(path, &status) == 0 else { return nil }
        self.path = path
        device = status.st_dev
        inode = status.st_ino
    }

    /// Leaves the file to another process.
    func leave() { isLeft.store(true, ordering: .relaxed) }

    deinit {
        if isLeft.load(ordering: .relaxed) { return }
        var status = stat()
        if lstat(path, &status) == 0, status.st_dev == device, status.st_ino == inode { unlink(path) }
    }

    /// Removes a stale socket file at `address`, left by a process that is gone.
    ///
    /// - Throws: ``IOError`` if somebody listens there, or if the file is not a socket.
    static func clearWay(for address: SocketAddress) throws(IOError) {
        guard let path = address.unixPath else { return }
        var status = stat()
        guard lstat(path, &status) == 0 else { return }
        guard status.st_mode & S_IFMT == S_IFSOCK else {
            throw IOError("listen on \(address)", detail: "something that is no socket stands there")
        }
        let probe = mg_socket(AF_UNIX)
        guard probe >= 0 else { throw IOError("socket", errno) }
        defer { close(probe) }
        let answer = address.withPointer { mg_connect(probe, $0, $1) } == 0 ? 0 : errno
        switch answer {
        case ECONNREFUSED: unlink(path)
        case ENOENT: return
        // EAGAIN: the backlog is full, so somebody listens. EPROTOTYPE: another type of socket, which cannot be probed.
        case 0, EAGAIN, EPROTOTYPE: throw IOError("listen on \(address)", detail: "in use by another process")
        default: throw IOError("listen on \(address)", answer)
        }
    }
}
