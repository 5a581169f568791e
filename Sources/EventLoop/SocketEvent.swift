import Bytes
import CLibevent

/// An object that waits for events of a file descriptor.
public class SocketEventHandler {
    /// The loop outlives its handlers.
    private let uncountedLoop: Unmanaged<EventLoop>

    init(_ loop: EventLoop) { uncountedLoop = .passUnretained(loop) }

    final var loop: EventLoop { uncountedLoop.takeUnretainedValue() }

    /// Lends ``loop`` without counting the reference.
    @inline(always) final func withLoop<Result>(_ body: (EventLoop) -> Result) -> Result { uncountedLoop._withUnsafeGuaranteedRef(body) }

    /// Returns true if the input is read later in the turn, in place of ``becameReadable()``.
    func defersReading() -> Bool { false }
    func becameReadable() {}
    func becameWritable() {}
}

/// A libevent registration of a file descriptor, for reading or for writing. It ends with its owner.
///
/// The C callback reaches the handler through an unretained pointer. A handler that drops its event, or is dropped itself, must
/// therefore survive until the end of the turn (``EventLoop/retire(_:)``). This type is a bare pointer because an idle connection
/// has one such event and little else.
struct SocketEvent: ~Copyable {
    private let storage: UnsafeMutablePointer<event>

    init(fd: Int32, reading: Bool, handler: SocketEventHandler) {
        storage = handler.loop.eventMemory.take()
        let kind = Int16(truncatingIfNeeded: (reading ? EV_READ : EV_WRITE) | EV_PERSIST)
        event_assign(
            storage, handler.loop.base, fd, kind,
            { _, kind, context in
                guard let context else { return }
                Unmanaged<SocketEventHandler>.fromOpaque(context)._withUnsafeGuaranteedRef { handler in
                    let isReadable = Int32(kind) & EV_READ != 0
                    if isReadable, handler.defersReading() { return }
                    handler.loop.beginCallback()
                    if isReadable { handler.becameReadable() } else { handler.becameWritable() }
                }
            }, Unmanaged.passUnretained(handler).toOpaque())
    }

    deinit {
        // An event that is not registered has no connection to the loop, which may already be gone.
        if mg_event_is_added(storage) != 0 { event_del(storage) }
        EventMemory.giveBack(storage)
    }

    var isAdded: Bool { mg_event_is_added(storage) != 0 }

    func add() {
        if !isAdded { event_add(storage, nil) }
    }

    func remove() {
        if isAdded { event_del(storage) }
    }
}

/// Memory for the `event`s of one loop, packed into pages. An event is a good part of the cost of an idle connection, and the
/// allocator's overhead would add a tenth to it.
///
/// Each page begins with a reference to this object, so an event can be returned by its pointer alone.
final class EventMemory {
    private struct PageHead {
        let owner: Unmanaged<EventMemory>
    }

    private static let pageBytes = 16 << 10
    private static let pagesPerBlock = 4
    private static let stride = MemoryLayout<event>.stride
    private static let firstOffset = max(stride, MemoryLayout<PageHead>.stride)

    private var blocks: [UnsafeMutableRawPointer] = []
    private var free: [UnsafeMutablePointer<event>] = []

    deinit { for block in blocks { block.deallocate() } }

    /// Returns room for one event. This object stays alive until that room is returned.
    func take() -> UnsafeMutablePointer<event> {
        guard !AddressSanitizer.isActive else { return .allocate(capacity: 1) }
        if free.isEmpty { addBlock() }
        _ = Unmanaged.passRetained(self)
        return free.removeLast()
    }

    /// Returns the room to the object whose ``take()`` allocated it. Must be called on that loop's thread.
    static func giveBack(_ event: UnsafeMutablePointer<event>) {
        guard !AddressSanitizer.isActive else { return event.deallocate() }
        let page = UnsafeMutableRawPointer(bitPattern: UInt(bitPattern: event) & ~UInt(pageBytes - 1))
        guard let head = page?.assumingMemoryBound(to: PageHead.self) else { return }
        let owner = head.pointee.owner
        owner.takeUnretainedValue().free.append(event)
        owner.release()
    }

    private func addBlock() {
        let block = UnsafeMutableRawPointer.allocate(byteCount: Self.pagesPerBlock * Self.pageBytes, alignment: Self.pageBytes)
        blocks.append(block)
        // `take()` removes from the end, so fill in reverse order: the pages are then used in order.
        for pageNumber in (0..<Self.pagesPerBlock).reversed() {
            let page = block + pageNumber * Self.pageBytes
            page.initializeMemory(as: PageHead.self, to: PageHead(owner: .passUnretained(self)))
            for offset in Swift.stride(from: Self.firstOffset, through: Self.pageBytes - Self.stride, by: Self.stride).reversed() {
                free.append((page + offset).bindMemory(to: event.self, capacity: 1))
            }
        }
    }
}

/// A timer of the loop. It stops when it is cancelled or released.
public final class LoopTimer {
    private let storage: UnsafeMutablePointer<event>
    private let action: () -> Void
    private unowned let loop: EventLoop

    /// - Parameter milliseconds: delay of the first call, and interval between calls if `repeating`.
    public init(_ loop: EventLoop, milliseconds: Int, repeating: Bool = false, _ action: @escaping () -> Void) {
        self.loop = loop
        self.action = action
        storage = .allocate(capacity: 1)
        event_assign(
            storage, loop.base, -1, repeating ? Int16(truncatingIfNeeded: EV_PERSIST) : 0,
            { _, _, context in
                guard let context else { return }
                Unmanaged<LoopTimer>.fromOpaque(context).takeUnretainedValue().fire()
            }, Unmanaged.passUnretained(self).toOpaque())
        if let simulator = Simulation.current {
            simulator.start(self, on: loop, milliseconds: milliseconds, repeating: repeating)
            return
        }
        var interval = timeval(tv_sec: milliseconds / 1000, tv_usec: (milliseconds % 1000) * 1000)
        event_add(storage, &interval)
    }

    deinit {
        event_del(storage)
        storage.deallocate()
    }

    /// Stops the timer.
    public func cancel() {
        event_del(storage)
        Simulation.current?.cancel(self)
    }

    /// Calls the action in this turn, after the callbacks of the sockets that are ready.
    func fireAfterReadyEvents() { event_active(storage, EV_TIMEOUT, 0) }

    func fire() {
        loop.beginCallback()
        loop.retire(self)
        action()
    }
}

/// A process signal, delivered as an event of one loop.
public final class SignalSource {
    private let storage: UnsafeMutablePointer<event>
    private let action: () -> Void
    private unowned let loop: EventLoop

    public init(_ loop: EventLoop, signal: Int32, _ action: @escaping () -> Void) {
        self.loop = loop
        self.action = action
        storage = .allocate(capacity: 1)
        event_assign(
            storage, loop.base, signal, Int16(truncatingIfNeeded: EV_SIGNAL | EV_PERSIST),
            { _, _, context in
                guard let context else { return }
                let source = Unmanaged<SignalSource>.fromOpaque(context).takeUnretainedValue()
                source.loop.beginCallback()
                source.action()
            }, Unmanaged.passUnretained(self).toOpaque())
        event_add(storage, nil)
    }

    deinit {
        event_del(storage)
        storage.deallocate()
    }
}
