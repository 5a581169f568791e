import CLibevent
import Glibc

/// Does for a ``BlockingStream`` what a ``Dialer`` does on a loop.
enum BlockingDialer {
    static func connect(to addresses: [SocketAddress], timeoutMilliseconds: Int) throws(IOError) -> Int32 {
        var untried = addresses[...]
        var attempts: [(fd: Int32, address: SocketAddress)] = []
        defer { for attempt in attempts { close(attempt.fd) } }
        var failure = IOError("connect", detail: "no address")
        while !untried.isEmpty || !attempts.isEmpty {
            if let address = untried.popFirst() {
                do { attempts.append((try begin(to: address), address)) } catch {
                    failure = error
                    continue
                }
            }
            var polls = attempts.map { pollfd(fd: $0.fd, events: Int16(POLLOUT), revents: 0) }
            poll(&polls, nfds_t(polls.count), Int32(clamping: untried.isEmpty ? timeoutMilliseconds : Dialer.delayMilliseconds))
            guard let index = polls.firstIndex(where: { $0.revents != 0 }) else {
                if untried.isEmpty { throw IOError("connect to \(attempts[0].address)", ETIMEDOUT) }
                continue
            }
            let (fd, address) = attempts.remove(at: index)
            let code = mg_socket_error(fd)
            if code == 0, fcntl(fd, F_SETFL, 0) == 0 { return fd }
            close(fd)
            failure = IOError("connect to \(address)", code)
        }
        throw failure
    }

    private static func begin(to address: SocketAddress) throws(IOError) -> Int32 {
        let fd = mg_socket(address.family)
        guard fd >= 0 else { throw IOError("socket", errno) }
        if address.withPointer({ mg_connect(fd, $0, $1) }) == 0 || errno == EINPROGRESS { return fd }
        let error = IOError("connect to \(address)", errno)
        close(fd)
        throw error
    }
}
