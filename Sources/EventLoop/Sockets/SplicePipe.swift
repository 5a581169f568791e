import CLibevent
import Glibc

/// The pipe through which one loop moves bytes from one socket to another without copying them (splice(2)). It is opened on first use.
///
/// All sockets of the loop share it, so it is empty again before ``move(_:from:to:spillingInto:)`` returns.
struct SplicePipe: ~Copyable {
    enum Outcome {
        /// So many bytes have reached the target. The next ones, which it did not take, are in the buffer.
        case moved(Int, spilled: Int)
        /// Nothing was taken from the source. A read tells why.
        case nothing
        /// The source is broken.
        case failed(IOError)
        /// Bytes were lost between the two sockets.
        case torn
    }

    /// The fewest bytes that are worth moving so; 0 for never.
    var bytesMin = 0
    private var ends: (reading: Int32, writing: Int32)?

    deinit { Self.close(ends) }

    /// Moves what has arrived at `source`, but no more than `count` bytes and no more than `buffer` holds.
    mutating func move(_ count: Int, from source: Int32, to target: Int32, spillingInto buffer: UnsafeMutableRawBufferPointer) -> Outcome {
        guard let (reading, writing) = ends ?? open(capacity: buffer.count) else { return .nothing }
        let taken = mg_splice(source, writing, min(count, buffer.count))
        guard taken > 0 else { return taken == 0 ? .nothing : outcome(of: errno) }
        // If the target is broken, its owner learns that when it sends the rest.
        let moved = max(0, mg_splice(reading, target, taken))
        if moved == taken || read(reading, buffer.baseAddress, taken - moved) == taken - moved { return .moved(moved, spilled: taken - moved) }
        // What is left in the pipe must never reach another socket.
        Self.close(ends.take())
        return .torn
    }

    private mutating func outcome(of code: Int32) -> Outcome {
        switch code {
        case EAGAIN, EINTR, ENOMEM: return .nothing
        // Some sandboxes do not offer the call.
        case ENOSYS, EPERM, EACCES, EINVAL, EOPNOTSUPP:
            bytesMin = 0
            return .nothing
        default: return .failed(IOError("splice", code))
        }
    }

    private mutating func open(capacity: Int) -> (reading: Int32, writing: Int32)? {
        var made: [Int32] = [-1, -1]
        if mg_splice_pipe(&made, Int32(clamping: capacity)) == 0 { ends = (made[0], made[1]) }
        return ends
    }

    private static func close(_ ends: (reading: Int32, writing: Int32)?) {
        guard let ends else { return }
        Glibc.close(ends.reading)
        Glibc.close(ends.writing)
    }
}
