import Bytes
import CLibevent
import Glibc

/// A non-blocking stream connection, plain or TLS: reading, buffered writing, and three ways to close.
///
///     connecting ──▶ handshaking (TLS) ──▶ open ──▶ finishing (unsent bytes go out) ──▶ (lingering) ──▶ closed
///          └───────────────┴────────────────┴──────── failure, abort ────────────────────────▲
///
/// Output is sent at the end of the loop's turn, in one call; ``sendNow(_:)`` sends at once if the buffer is empty. The output
/// buffer is unbounded: the owner watches ``unsentBytes`` and pauses its source. The owner must keep the socket until
/// `streamClosed`; if it is released earlier, its descriptor is closed at once.
public final class StreamSocket: SocketEventHandler {
    enum Phase { case connecting, handshaking, open, finishing, lingering, closed }

    /// How long, and for how many bytes, to keep reading from a peer that still sends after our last byte.
    private static let lingerMilliseconds = 1000
    static let lingerBytesMax = 1 << 20
    /// How many times that long after ``lingerWhileInputArrives()``.
    private static let lingerRoundsMax: UInt8 = 30
    /// How long a finishing socket usually waits for a peer that takes none of the unsent bytes.
    public static let finishStallMilliseconds = 10_000

    /// The most bytes for which a copy costs less than an interruption by a system call.
    private static let copiedBytesMax = 2048

    private enum Input { case singly, gathered, ended }

    // With more than these four bytes beside the descriptor, every idle client would take 16 bytes more.
    private(set) var fd: Int32
    var phase: Phase
    private var input = Input.singly
    private var isListedUnsent = false
    public private(set) var isReadingWanted = true
    var delegate: (any StreamSocketDelegate)?
    private var output = ByteBuffer()
    var readEvent: SocketEvent?
    /// State that few connections need; nil if there is none.
    var extras: StreamExtras?

    public init(_ loop: EventLoop, accepted fd: Int32, delegate: any StreamSocketDelegate) {
        self.fd = fd
        self.delegate = delegate
        phase = .open
        super.init(loop)
        watchReadable()
    }

    /// Creates a connection without a descriptor.
    init(_ loop: EventLoop, carriedFor delegate: any StreamSocketDelegate) {
        fd = -1
        self.delegate = delegate
        phase = .open
        super.init(loop)
    }

    /// Opens a connection to `address`. ``StreamSocketDelegate/streamOpened(_:)`` or `streamClosed` reports the result, never
    /// before this initialiser has returned.
    public init(_ loop: EventLoop, to address: SocketAddress, options: ConnectOptions, delegate: any StreamSocketDelegate) {
        self.delegate = delegate
        phase = .connecting
        fd = Simulation.current == nil ? mg_socket(address.family) : -1
        super.init(loop)
        if let simulator = Simulation.current {
            madeExtras.carrier = simulator.connect(self, to: address, options: options)
            return
        }
        guard fd >= 0 else {
            failLater(.connectFailed(IOError("socket", errno)))
            return
        }
        options.apply(to: fd)
        readEvent = SocketEvent(fd: fd, reading: true, handler: self)
        let result = address.withPointer { mg_connect(fd, $0, $1) }
        if result != 0, errno != EINPROGRESS {
            failLater(.connectFailed(IOError("connect to \(address)", errno)))
            return
        }
        if let context = options.tls {
            do { tls = try context.connection(fd: fd, serverName: options.serverName) } catch {
                failLater(.connectFailed(error))
                return
            }
        }
        watchWritable()
        deadline = LoopTimer(loop, milliseconds: options.timeoutMilliseconds) { [unowned self, waits = options.waitsForSlowHandshake] in
            if waits, phase == .handshaking { return }
            self.fail(.connectFailed(IOError("connect to \(address)", ETIMEDOUT)))
        }
    }

    deinit {
        guard fd >= 0 else { return }
        readEvent?.remove()
        extras?.writeEvent?.remove()
        Glibc.close(fd)
    }

    /// Bytes waiting to be sent. After closing, and until `streamClosed` has returned, these are the bytes that never reached the
    /// kernel.
    public var unsentBytes: Int { output.count }
    public var isClosed: Bool { phase == .closed }
    /// Whether the connection is established, including any TLS handshake.
    public var isOpen: Bool { phase == .open }

    /// Makes `delegate` the owner of the connection.
    public func handOver(to delegate: any StreamSocketDelegate) {
        self.delegate = delegate
        if input == .gathered { input = .singly }
    }

    /// Lets it be read together with others (``GatheredInput``). Its owner must then accept one more delivery after a pause.
    public func gatherInput() { if input == .singly { input = .gathered } }

    // MARK: Writing

    /// Buffers `bytes`, to be sent at the end of the turn.
    @inlinable @inline(__always) public func send(_ bytes: UnsafeRawBufferPointer) { if !addToDueOutput(bytes) { beginOutput(bytes) } }

    /// Buffers `bytes` if the socket is due to send, and nothing else has to be done. It releases no object, so callers count no reference.
    public func addToDueOutput(_ bytes: UnsafeRawBufferPointer) -> Bool {
        isListedUnsent && phase == .open && output.count &+ bytes.count <= watermarkBytes && output.appendIfRoom(bytes)
    }

    @usableFromInline func beginOutput(_ bytes: UnsafeRawBufferPointer) {
        guard phase != .closed, phase != .finishing, phase != .lingering else { return }
        withLoop { loop in
            output.append(bytes, &loop.outputReserve)
            listUnsent(on: loop)
        }
        noteWatermark()
    }

    /// Returns the place in the output buffer where up to `count` bytes can be written, to be sent at the end of the turn; nil if
    /// the socket is not open. Report what was written with ``noteWritten(_:)``.
    @inline(__always) public func place(for count: Int) -> UnsafeMutableRawPointer? {
        guard phase == .open else { return nil }
        if let room = output.room(for: count) { return room }
        return withLoop { loop in
            listUnsent(on: loop)
            return output.place(for: count, &loop.outputReserve)
        }
    }

    /// Adds the `count` bytes that were written at ``place(for:)``.
    public func noteWritten(_ count: Int) {
        output.noteWritten(count)
        noteWatermark()
        if !isListedUnsent { listUnsent(on: loop) }
    }

    /// Requests a `streamDrained` call once everything is sent, however little it is.
    public func reportWhenSent() { madeExtras.isDrainReportDue = true }

    /// Buffers `bytes`, to be sent at the end of the turn.
    public func send(_ bytes: [UInt8]) { bytes.withUnsafeBytes { send($0) } }

    /// Whether bytes may go to the descriptor now, as they are.
    var sendsAtOnce: Bool { phase == .open && output.isEmpty && extras?.isIndirect != true && !isWritingHeld }

    /// Sends `bytes` at once if nothing is waiting before them; buffers what the kernel does not take.
    public func sendNow(_ bytes: UnsafeRawBufferPointer) {
        guard sendsAtOnce, let start = bytes.baseAddress else { return send(bytes) }
        let sent = mg_send(fd, start, bytes.count)
        if sent == bytes.count { return }
        let code = errno
        output.append(UnsafeRawBufferPointer(rebasing: bytes[max(0, sent)...]), &loop.outputReserve)
        if sent < 0, code != EAGAIN, code != EINTR { return writeFailed(IOError("send", code)) }
        noteWatermark()
        watchWritable()
    }

    /// Sends `bytes` in the cheaper way: a few at the end of the turn, many at once and without a copy.
    public func sendSoon(_ bytes: UnsafeRawBufferPointer) { if bytes.count > Self.copiedBytesMax { sendNow(bytes) } else { send(bytes) } }

    private func noteWatermark() {
        if output.count > watermarkBytes { madeExtras.isDrainReportDue = true }
    }

    /// Sends the buffered output. Called by the loop at the end of its turn.
    @inline(__always) func flush(on loop: EventLoop) {
        isListedUnsent = false
        guard phase == .open || phase == .finishing, !isWritingHeld else { return }
        // The kernel's buffer is full; the write event will report room.
        if isWaitingWritable { return }
        writeOutput(on: loop)
    }

    /// Suspends sending until ``resumeWriting()``. Output is buffered meanwhile.
    public func holdWriting() {
        madeExtras.isWritingHeld = true
        if phase == .open || phase == .finishing { unwatchWritable() }
    }

    public func resumeWriting() {
        extras?.isWritingHeld = false
        if !output.isEmpty { listUnsent(on: loop) }
    }

    private func listUnsent(on loop: EventLoop) {
        guard !isListedUnsent, phase == .open else { return }
        isListedUnsent = true
        loop.hasUnsent(self)
    }

    // Inlined, so that no return lies between the system calls for two sockets; see `mg_transfer`.
    @inline(__always) func writeOutput(on loop: EventLoop) {
        guard !isWritingHeld else { return }
        while !output.isEmpty {
            switch output.withUnsafeBytes({ writeOnce($0) }) {
            case .wrote(let count): output.consume(count, retainedBytesMax: ByteBufferReserve.blockBytesMax)
            case .wouldBlock:
                watchWritable()
                return
            case .failed(let error): return writeFailed(error)
            }
        }
        output.returnMemory(to: &loop.outputReserve)
        unwatchWritable()
        if phase == .finishing {
            tls?.endWriting()
            return extras?.isLingering == true ? linger() : closeDescriptor(reason: .local)
        }
        if let extras, extras.isDrainReportDue {
            extras.isDrainReportDue = false
            delegate?.streamDrained(self)
        }
    }

    /// A socket that was reset stays readable, so the next reads deliver its last input and then its end. TLS allows no read after a failure.
    @inline(never) private func writeFailed(_ error: IOError) {
        let isRead: Bool = phase == .open && isReadingWanted && input != .ended && tls == nil
        guard error.isReset, isRead, delegate?.readsUpToReset ?? false else { return fail(.failed(error)) }
        unwatchWritable()
    }

    private enum WriteOutcome {
        case wrote(Int)
        case wouldBlock
        case failed(IOError)
    }

    @inline(__always) private func writeOnce(_ bytes: UnsafeRawBufferPointer) -> WriteOutcome {
        extras?.awaitsOutput = false
        if let carrier = extras?.carrier {
            let count = carrier.carry(bytes)
            return count > 0 ? .wrote(count) : .wouldBlock
        }
        if let tls {
            switch tls.writeRecords(bytes) {
            case .done(let count): return .wrote(count)
            case .wantsRead, .wantsWrite: return .wouldBlock
            case .ended: return .failed(IOError("TLS", detail: "closed by the peer"))
            case .failed(let error): return .failed(error)
            }
        }
        guard let start = bytes.baseAddress else { return .wrote(0) }
        let sent = mg_send(fd, start, bytes.count)
        if sent >= 0 { return .wrote(sent) }
        return errno == EAGAIN || errno == EINTR ? .wouldBlock : .failed(IOError("send", errno))
    }

    // MARK: Reading

    /// Pauses reading: bytes stay in the kernel's buffer, and eventually with the peer.
    public func pauseReading() {
        isReadingWanted = false
        if phase != .handshaking { readEvent?.remove() }
    }

    public func resumeReading() {
        isReadingWanted = true
        guard phase == .open, input != .ended else { return }
        readEvent?.add()
        guard let extras else { return }
        extras.carrier?.wantsInput()
        if extras.tls?.hasPending == true { loop.atTurnEnd { [self] in becameReadable() } }
    }

    override func defersReading() -> Bool {
        guard phase == .open, input == .gathered, extras?.tls == nil else { return false }
        withLoop { $0.gatheredInput.add(self) }
        return true
    }

    override func becameReadable() {
        switch phase {
        case .connecting, .closed: return
        case .handshaking: return handshake()
        case .lingering: return discard()
        case .open, .finishing: readAndDeliver()
        }
    }

    func reachedEnd() {
        input = .ended
        readEvent?.remove()
        if phase == .open { delegate?.streamReachedEnd(self) }
    }

    // MARK: Connecting

    override func becameWritable() {
        switch phase {
        case .connecting:
            let error = mg_socket_error(fd)
            guard error == 0 else { return fail(.connectFailed(IOError("connect", error))) }
            unwatchWritable()
            if tls == nil {
                opened()
            } else {
                phase = .handshaking
                handshake()
            }
        case .handshaking: handshake()
        case .open, .finishing: writeOutput(on: loop)
        case .lingering, .closed: break
        }
    }

    func opened() {
        deadline = nil
        phase = .open
        unwatchWritable()
        if isReadingWanted { readEvent?.add() } else { readEvent?.remove() }
        delegate?.streamOpened(self)
        if phase == .open { listUnsent(on: loop) }
    }

    // MARK: Closing

    /// Sends the buffered output, then closes. Nothing more is read.
    ///
    /// - Parameter lingering: whether to read and discard for a moment what the peer still sends. Closing with unread bytes would
    ///   reset the connection, and the peer could lose what was sent (RFC 9112, section 9.6).
    /// - Parameter stallMilliseconds: how long the peer may take nothing; nil if the carrier limits that.
    public func finish(lingering: Bool = false, stallMilliseconds: Int? = finishStallMilliseconds) {
        guard phase == .open else { return close() }
        extras?.isWritingHeld = false
        phase = .finishing
        if lingering, input != .ended, fd >= 0 { madeExtras.isLingering = true }
        readEvent?.remove()
        // Most output is sent at the end of this turn, and needs no look at the kernel.
        if isWaitingWritable { _ = takeProgress() }
        if !output.isEmpty, let stallMilliseconds { watchProgress(stallMilliseconds) }
        if !isWaitingWritable { loop.hasUnsent(self) }
    }

    /// Closes the socket if the peer takes nothing for a while.
    private func watchProgress(_ milliseconds: Int) {
        let left = output.count
        deadline = LoopTimer(loop, milliseconds: milliseconds) { [unowned self] in
            if takeProgress() || output.count < left { watchProgress(milliseconds) } else { close() }
        }
    }

    private func linger() {
        phase = .lingering
        shutdown(fd, Int32(SHUT_WR))
        watchLingering()
        readEvent?.add()
    }

    /// Lets a lingering close take whatever the peer still sends, for up to half a minute. Most HTTP clients read only after their whole body.
    public func lingerWhileInputArrives() { madeExtras.lingerRoundsLeft = Self.lingerRoundsMax }

    private func watchLingering() {
        let before = lingeredBytes
        deadline = LoopTimer(loop, milliseconds: Self.lingerMilliseconds) { [unowned self] in
            guard lingeredBytes > before, madeExtras.lingerRoundsLeft > 1 else { return close() }
            madeExtras.lingerRoundsLeft -= 1
            watchLingering()
        }
    }

    /// Closes the sending side, and goes on reading. Nothing may be unsent. A carrier has no sides, and is closed.
    public func halfClose() {
        guard phase == .open, fd >= 0 else { return close() }
        tls?.endWriting()
        shutdown(fd, Int32(SHUT_WR))
    }

    /// Closes at once; buffered output is dropped.
    public func close() { closeDescriptor(reason: .local) }

    /// Closes with RST: what the kernel has not sent yet never reaches the peer.
    public func abort() {
        guard phase != .closed else { return }
        Simulation.current?.abort(self)
        if fd >= 0 {
            readEvent?.remove()
            unwatchWritable()
            _ = mg_abort(fd)
            fd = -1
        }
        closeDescriptor(reason: .local)
    }

    /// Does the same, also to a socket that is finishing, and frees its output at once instead of at the end of the turn.
    public func abortDroppingOutput() {
        abort()
        output.removeAll()
    }

    func fail(_ reason: StreamCloseReason) {
        rememberPeer()
        closeDescriptor(reason: reason)
    }

    func failLater(_ reason: StreamCloseReason) {
        loop.atTurnEnd { [self] in fail(reason) }
    }

    private func closeDescriptor(reason: StreamCloseReason) {
        guard phase != .closed else { return }
        phase = .closed
        readEvent?.remove()
        unwatchWritable()
        deadline = nil
        tls = nil
        if fd >= 0 { Glibc.close(fd) } else { leaveCarrier() }
        fd = -1
        loop.retire(self)
        let owner = delegate
        delegate = nil
        // Notify the owner only after its own call that led here has returned.
        loop.atTurnEnd { [self] in
            owner?.streamClosed(self, reason: reason)
            output.removeAll()
        }
    }
}
