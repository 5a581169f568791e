import CLibevent
import Glibc

/// A repeating timer that costs a descriptor, and nothing between its ticks. It stops when it is released.
///
/// While a ``LoopTimer`` is pending, each wait of the loop has a timeout, for which the kernel starts and cancels a timer of its own.
public final class LoopTicker: SocketEventHandler {
    private let fd: Int32
    private let timer: LoopTimer
    private var readable: SocketEvent?

    /// - Parameter milliseconds: the interval, at least 1. Ticks that a stalled loop has missed count as one.
    public init(_ loop: EventLoop, milliseconds: Int, _ action: @escaping () -> Void) {
        fd = Simulation.current == nil ? mg_ticking_fd(milliseconds) : -1
        // Without a descriptor, the timer runs by itself.
        timer = LoopTimer(loop, milliseconds: milliseconds, repeating: fd < 0, action)
        super.init(loop)
        guard fd >= 0 else { return }
        timer.cancel()
        readable = SocketEvent(fd: fd, reading: true, handler: self)
        readable?.add()
    }

    deinit {
        readable?.remove()
        if fd >= 0 { close(fd) }
    }

    override func becameReadable() {
        var ticks: UInt64 = 0
        // Replies that have arrived must be read before they can count as overdue.
        if read(fd, &ticks, 8) == 8 { timer.fireAfterReadyEvents() }
    }
}
