import CLibevent
import Glibc

/// The only way between threads: closures posted here run in order on the loop that owns the mailbox.
///
/// `Resident` is the object that lives on that loop. Each closure receives it as its argument, so it captures only what may cross
/// threads. The lock is a pthread mutex because the thread sanitizer does not understand `Synchronization.Mutex`.
public final class Mailbox<Resident: AnyObject>: @unchecked Sendable {
    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let wakeFD: Int32
    // Guarded by `mutex`.
    private var messages: [@Sendable (Resident) -> Void] = []
    private var isClosed = false

    /// - Throws: ``IOError`` if no descriptor is left for waking the loop.
    public init() throws(IOError) {
        wakeFD = mg_eventfd()
        guard wakeFD >= 0 else { throw IOError("eventfd", errno) }
        mutex = .allocate(capacity: 1)
        pthread_mutex_init(mutex, nil)
    }

    deinit {
        close(wakeFD)
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
    }

    /// Queues `message` for the loop. Returns false and drops it if the loop has ended.
    @discardableResult
    public func post(_ message: @escaping @Sendable (Resident) -> Void) -> Bool {
        pthread_mutex_lock(mutex)
        let wasEmpty = messages.isEmpty
        let accepted = !isClosed
        if accepted { messages.append(message) }
        pthread_mutex_unlock(mutex)
        if accepted, wasEmpty {
            var one: UInt64 = 1
            _ = write(wakeFD, &one, 8)
            Simulation.current?.wake(mailbox: ObjectIdentifier(self))
        }
        return accepted
    }

    /// Refuses all further messages.
    func closeDoor() {
        pthread_mutex_lock(mutex)
        isClosed = true
        pthread_mutex_unlock(mutex)
    }

    /// Starts delivery to `resident` on `loop`. Delivery ends when the returned object is released.
    public func deliver(to resident: Resident, on loop: EventLoop) -> AnyObject {
        MailboxReader(loop, self, resident, wakeFD)
    }

    func takeAll() -> [@Sendable (Resident) -> Void] {
        var count: UInt64 = 0
        _ = read(wakeFD, &count, 8)
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        return exchange(&messages, with: [])
    }
}

private final class MailboxReader<Resident: AnyObject>: SocketEventHandler {
    private let mailbox: Mailbox<Resident>
    private unowned let resident: Resident
    private var readable: SocketEvent?

    init(_ loop: EventLoop, _ mailbox: Mailbox<Resident>, _ resident: Resident, _ fd: Int32) {
        self.mailbox = mailbox
        self.resident = resident
        super.init(loop)
        readable = SocketEvent(fd: fd, reading: true, handler: self)
        readable?.add()
    }

    override func becameReadable() { for message in mailbox.takeAll() { message(resident) } }
}

/// A value that moves to another loop and is taken out there once. The sender must keep no mutable reference to it.
public final class Handoff<Value: ~Copyable>: @unchecked Sendable {
    // Only the loop that owns the handoff touches it; posting it orders the accesses.
    private var value: Value?

    public init(_ value: consuming Value) { self.value = consume value }

    /// Returns the value; nil if it was already taken.
    public func take() -> Value? { value.take() }
}

/// A C library's object that all threads share and that is freed with its last reference. Only for objects that the library
/// documents as thread-safe.
final class SharedHandle: @unchecked Sendable {
    let pointer: OpaquePointer
    private let free: @Sendable (OpaquePointer) -> Void

    init(_ pointer: OpaquePointer, free: @escaping @Sendable (OpaquePointer) -> Void) {
        self.pointer = pointer
        self.free = free
    }

    deinit { free(pointer) }
}
