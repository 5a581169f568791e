import Bytes
import CLibevent
import Glibc

/// An object with work for the end of a turn that comes so often that a closure for each time would cost too much.
public protocol TurnEndWorker: AnyObject {
    func turnEnds()
}

/// The events of one thread: sockets, timers and messages from other threads, on one libevent base.
///
/// A turn waits for events, runs their callbacks, reads from the clients (``GatheredInput``),
/// runs the actions deferred with ``atTurnEnd(_:)``, sends the buffered output
/// (one `send` per socket) and releases what was closed. A callback may therefore close anything, itself included, without
/// freeing an object in use. Everything here belongs to the thread that runs the loop; other threads use ``Mailbox``.
public final class EventLoop {
    /// Most bytes read from a socket at once.
    public static let receiveBufferBytes = 256 << 10

    let base: OpaquePointer
    let eventMemory = EventMemory()
    /// Shared by all sockets of the loop: the bytes of one read are handled before the next read.
    let receiveBuffer: UnsafeMutableRawBufferPointer
    /// Spare memory for buffers that are empty at the end of most turns, such as the sockets' output.
    public var outputReserve = ByteBufferReserve()
    private var batchPause = BatchPause()
    var gatheredInput = GatheredInput()
    var splicePipe = SplicePipe()
    private var turnEndActions: [() -> Void] = []
    private var turnEndWorkers: [any TurnEndWorker] = []
    private var unsent: [StreamSocket?] = []
    // The batch being processed while the arrays above refill. They are swapped, so none is allocated again.
    private var runningActions: [() -> Void] = []
    private var runningWorkers: [any TurnEndWorker] = []
    private var flushing: [StreamSocket?] = []
    private var retired: [AnyObject] = []
    private var isStopping = false
    /// Monotonic time in milliseconds at the start of the latest callback, or of the last ``refreshNow()``.
    public private(set) var nowMilliseconds = MonotonicClock.nowMilliseconds()
    /// A gap between two callbacks above this means that the loop was asleep: the process was stopped or the machine paused. The
    /// owner sets it and needs a timer with a shorter interval.
    public var sleepLimitMilliseconds = Int.max
    /// Called with the milliseconds slept, before the callback that noticed the gap, or before the output of the turn is sent.
    public var slept: ((Int) -> Void)?

    /// The level of ``HeldMemory`` above which ``heldMemoryRose`` is called after a read, in bytes.
    public var heldBytesAlarm: Int = .max
    public var heldMemoryRose: (() -> Void)?

    /// - Throws: ``IOError`` if libevent cannot create an event base.
    public init() throws(IOError) {
        guard let configuration = event_config_new() else { throw IOError("event_config_new", ENOMEM) }
        defer { event_config_free(configuration) }
        // Only this thread uses the base, so libevent's locks would be wasted.
        event_config_set_flag(configuration, Int32(EVENT_BASE_FLAG_NOLOCK.rawValue))
        guard let base = event_base_new_with_config(configuration) else { throw IOError("event_base_new", errno) }
        self.base = base
        receiveBuffer = .allocate(byteCount: Self.receiveBufferBytes, alignment: 64)
    }

    deinit {
        receiveBuffer.deallocate()
        event_base_free(base)
    }

    /// Runs turns until ``stop()``.
    public func run() {
        while !isStopping { turn() }
    }

    /// Called after each turn with the microseconds that its work took.
    public var turnEnded: ((Int) -> Void)?
    /// When the turn's first callback began, in microseconds; 0 before that.
    private var turnBeganAt = 0
    /// Monotonic time in microseconds at which the turn's first callback began.
    public var turnStamp: Int { turnBeganAt }

    /// Runs one turn.
    ///
    /// - Parameter waiting: whether to wait until an event is ready.
    func turn(waiting: Bool = true) {
        event_base_loop(base, EVLOOP_ONCE | (waiting ? 0 : EVLOOP_NONBLOCK))
        let readCount = gatheredInput.count
        guard readCount > 0 else { return endTurn() }
        beginCallback()
        let began = turnBeganAt
        gatheredInput.deliver(on: self)
        endTurn()
        let pause = batchPause.after(readingFrom: readCount, now: began)
        if pause > 0 { usleep(UInt32(clamping: pause)) }
    }

    /// Lets the loop sleep for up to `microseconds` after a turn while many clients are active; see ``BatchPause``.
    public func pauseForBatches(upTo microseconds: Int) {
        batchPause.microsecondsMax = microseconds
        mg_sleep_exactly()
    }

    /// Lets sockets move input to a ``SpliceTarget`` of at least so many bytes; 0 for never. The process must ignore SIGPIPE.
    public func splice(from bytesMin: Int) { splicePipe.bytesMin = bytesMin }

    /// Ends ``run()`` after the current turn.
    public func stop() { isStopping = true }

    /// Runs `action` after the callbacks of this turn. Actions run in order and may defer further ones.
    public func atTurnEnd(_ action: @escaping () -> Void) { turnEndActions.append(action) }

    /// Calls `worker` once after the callbacks of this turn.
    public func atTurnEnd(_ worker: any TurnEndWorker) { turnEndWorkers.append(worker) }

    /// Updates ``nowMilliseconds`` and returns it, for code that measures its own duration.
    @discardableResult
    public func refreshNow() -> Int {
        nowMilliseconds = MonotonicClock.nowMilliseconds()
        return nowMilliseconds
    }

    /// Compares the memory that clients hold with the alarm. The owner may close any connection then.
    @inline(__always) public func checkHeldMemory() {
        if HeldMemory.bytes > heldBytesAlarm { heldMemoryRose?() }
    }

    /// Records the time at the start of a callback.
    func beginCallback() {
        if turnBeganAt == 0 { turnBeganAt = MonotonicClock.nowMicroseconds() }
        noticeSleep()
    }

    private func noticeSleep() {
        let before = nowMilliseconds
        let gap = refreshNow() - before
        if gap > sleepLimitMilliseconds { slept?(gap) }
    }

    func hasUnsent(_ socket: StreamSocket) { unsent.append(socket) }

    /// Keeps `object` alive until the turn ends.
    func retire(_ object: AnyObject) { retired.append(object) }

    private func endTurn() {
        // A flush may fail and close a socket, and a close may defer actions. Repeat until nothing is left; the bound guards
        // against a cycle.
        for _ in 0..<64 {
            if !turnEndActions.isEmpty { runActions() }
            if !turnEndWorkers.isEmpty { runWorkers() }
            if !unsent.isEmpty { flushSockets() } else if turnEndActions.isEmpty, turnEndWorkers.isEmpty { break }
        }
        if !retired.isEmpty { retired.removeAll(keepingCapacity: true) }
        if turnBeganAt != 0, let turnEnded { turnEnded(MonotonicClock.nowMicroseconds() - turnBeganAt) }
        turnBeganAt = 0
    }

    private func runActions() {
        swap(&turnEndActions, &runningActions)
        for action in runningActions { action() }
        runningActions.removeAll(keepingCapacity: true)
    }

    private func runWorkers() {
        swap(&turnEndWorkers, &runningWorkers)
        for worker in runningWorkers { worker.turnEnds() }
        runningWorkers.popAll()
    }

    private func flushSockets() {
        swap(&unsent, &flushing)
        // The process may have been stopped since the callback began. Whoever must not send any longer learns it now.
        if sleepLimitMilliseconds < .max { noticeSleep() }
        // Taking each socket out of the list counts no reference, unlike a loop over it.
        var sockets = exchange(&flushing, with: [])
        var entries = sockets.mutableSpan
        for index in entries.indices { entries[index].take()?.flush(on: self) }
        sockets.popAll()
        flushing = sockets
    }
}
