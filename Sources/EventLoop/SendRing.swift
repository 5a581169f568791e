import CLiburing
import Synchronization

/// Sends the output of many sockets in one system call, by io_uring. Nothing is in flight once ``send(_:)`` has returned.
///
/// It belongs to the thread that has made it.
final class SendRing {
    /// For fewer sockets, the ring's own work costs more than the calls that it saves.
    static let socketsMin = 3
    private static let entries: UInt32 = 128

    /// The rings of all threads.
    static let openCount = Atomic<Int>(0)

    private let ring: UnsafeMutablePointer<io_uring>

    /// Returns nil where the kernel lacks io_uring, or a filter of system calls forbids it.
    init?() {
        let ring = UnsafeMutablePointer<io_uring>.allocate(capacity: 1)
        guard mg_ring_open(ring, Self.entries) == 0 else {
            ring.deallocate()
            return nil
        }
        self.ring = ring
        Self.openCount.add(1, ordering: .relaxed)
    }

    deinit {
        Self.openCount.subtract(1, ordering: .relaxed)
        io_uring_queue_exit(ring)
        ring.deallocate()
    }

    /// Takes from each socket's output what the kernel accepts. The rest of a short or failed send stays there.
    ///
    /// - Returns: false if the ring has failed, and must not be used again.
    func send(_ sockets: Span<StreamSocket>) -> Bool {
        var next = 0
        while next < sockets.count {
            var count: Int32 = 0
            while next < sockets.count {
                if let bytes = sockets[next].batchedOutput {
                    guard mg_ring_add_send(ring, sockets[next].fd, bytes.baseAddress, bytes.count, next) else { break }
                    count &+= 1
                }
                next &+= 1
            }
            let submitted = count > 0 ? io_uring_submit(ring) : 0
            for _ in 0..<max(0, submitted) { reap(sockets) }
            guard submitted == count else { return false }
        }
        return true
    }

    private func reap(_ sockets: Span<StreamSocket>) {
        var index = 0
        var sent = 0
        let isTaken = mg_ring_take(ring, &index, &sent)
        precondition(isTaken, "Cannot go on without the result of a submitted send")
        if sent > 0 { sockets[index].noteSent(sent) }
    }
}
