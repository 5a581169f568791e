import Bytes
import CLibevent
import Glibc

/// Reads from many sockets first, and then delivers all that was read.
///
/// A system call drives the program out of the processor's caches. So the work for a small request costs several times as much between two
/// such calls as it does right after the same work for another request.
struct GatheredInput {
    /// What was read is delivered once it is this much, or of this many sockets, so that it is still in the cache.
    private static let bytesMax = 32 << 10
    private static let socketsMax = 64

    /// The sockets that are readable in this turn, and how many bytes each has had: 0 at the end of its stream, -1 for nothing.
    private var sockets: [(socket: StreamSocket?, count: Int)] = []

    var count: Int { sockets.count }

    mutating func add(_ socket: StreamSocket) { sockets.append((socket, -1)) }

    /// Reads once from each socket. One that an earlier delivery has paused still gets what was read before that.
    mutating func deliver(on loop: EventLoop) {
        let buffer = loop.receiveBuffer
        var entries = sockets.mutableSpan
        var next = 0
        while next < entries.count {
            let first = next
            var used = 0
            while next < entries.count, next &- first < Self.socketsMax, used < Self.bytesMax {
                if let fd = entries[next].socket?.gatheredDescriptor {
                    let count = mg_receive(fd, buffer.baseAddress?.advanced(by: used), buffer.count &- used)
                    if count < 0 { entries[next].socket?.readFailed(errno) }
                    entries[next].count = count
                    used &+= max(0, count)
                }
                next &+= 1
            }
            used = 0
            for index in first..<next {
                let count = entries[index].count
                // Taking the socket out of the list counts no reference.
                guard let socket = entries[index].socket.take(), count >= 0 else { continue }
                loop.beginCallback()
                socket.deliver(gathered: UnsafeRawBufferPointer(rebasing: buffer[used..<(used &+ count)]))
                loop.checkHeldMemory()
                used &+= count
            }
        }
        sockets.popAll()
    }
}

extension StreamSocket {
    /// Nil if nothing is to be read any longer.
    @inline(__always) fileprivate var gatheredDescriptor: Int32? { takesInput ? fd : nil }

    @inline(__always) fileprivate func deliver(gathered bytes: UnsafeRawBufferPointer) {
        guard phase == .open else { return }
        if bytes.isEmpty { reachedEnd() } else { delegate?.stream(self, received: bytes) }
    }
}
