import Bytes

/// Reads from many sockets first, and then delivers all that was read.
///
/// A system call drives the program out of the processor's caches. So the work for a small request costs several times as much between two
/// such calls as it does right after the same work for another request.
struct GatheredInput {
    /// What was read is delivered once it is this much, or of this many sockets, so that it is still in the cache.
    private static let bytesMax = 32 << 10
    private static let socketsMax = 64

    /// The sockets that are readable in this turn, and how many bytes each has had.
    private var sockets: [(socket: StreamSocket, count: Int)] = []

    var count: Int { sockets.count }

    mutating func add(_ socket: StreamSocket) { sockets.append((socket, 0)) }

    /// Reads once from each socket. One that an earlier delivery has paused still gets what was read before that.
    mutating func deliver(on loop: EventLoop) {
        let buffer = loop.receiveBuffer
        var next = 0
        while next < sockets.count {
            let first = next
            var used = 0
            var entries = sockets.mutableSpan
            while next < entries.count, next &- first < Self.socketsMax, used < Self.bytesMax {
                let count = entries[next].socket.gather(into: UnsafeMutableRawBufferPointer(rebasing: buffer[used...]))
                entries[next].count = count
                used &+= max(0, count)
                next &+= 1
            }
            used = 0
            for index in first..<next where sockets[index].count >= 0 {
                let (socket, count) = sockets[index]
                loop.beginCallback()
                socket.deliver(gathered: UnsafeRawBufferPointer(rebasing: buffer[used..<(used &+ count)]))
                used &+= count
            }
        }
        sockets.popAll()
    }
}

extension StreamSocket {
    /// Reads into `buffer`. Returns the number of bytes, 0 at the end of the stream, and -1 if there is nothing to deliver.
    @inline(__always) fileprivate func gather(into buffer: UnsafeMutableRawBufferPointer) -> Int { takesInput ? readPlain(into: buffer) ?? -1 : -1 }

    @inline(__always) fileprivate func deliver(gathered bytes: UnsafeRawBufferPointer) {
        guard phase == .open else { return }
        if bytes.isEmpty { reachedEnd() } else { delegate?.stream(self, received: bytes) }
    }
}
