import Bytes
import Glibc
import TestSupport

@testable import EventLoop

/// The operating system under the real code: its clock is a ``Timeline``, and its sockets lead into a ``ModelNetwork``.
final class VirtualSystem: Simulator {
    /// A loop, and the thread that would run it.
    struct Thread {
        let loop: EventLoop
        let host: ModelHost
        let process: ModelProcess
    }

    static let mailboxMicrosecondsMax = 5000

    /// Called when the real code hands bytes to the kernel.
    var sent: (SocketWire, [UInt8]) -> Void = { _, _ in }
    /// The connections that ``accept(_:on:delegate:)`` takes, by their descriptors, which are negative.
    var arriving: [Int32: WireEnd] = [:]
    let network: ModelNetwork
    private var chance: SeededGenerator
    private var threads: [ObjectIdentifier: Thread] = [:]
    private var mailboxes: [ObjectIdentifier: () -> Void] = [:]
    /// The number of each running timer. A new timer may get the memory, and so the identifier, of a released one.
    private var timers: [ObjectIdentifier: Int] = [:]
    private var timerCount = 0

    init(_ network: ModelNetwork) {
        self.network = network
        chance = SeededGenerator(seed: network.timeline.random.next())
    }

    private var timeline: Timeline { network.timeline }

    func startThread(on host: ModelHost) throws -> Thread {
        let thread = Thread(loop: try EventLoop(), host: host, process: ModelProcess(timeline))
        threads[ObjectIdentifier(thread.loop)] = thread
        return thread
    }

    /// Runs `work` as the one callback of a turn.
    func turn(of loop: EventLoop, _ work: @escaping () -> Void) {
        threads[ObjectIdentifier(loop)]?.process.perform {
            loop.beginCallback()
            work()
            loop.turn(waiting: false)
        }
    }

    /// Delivers each batch of messages a moment later, so that the threads overtake each other.
    func deliver<Resident>(_ mailbox: Mailbox<Resident>, to resident: Resident, on loop: EventLoop) {
        var delays = SeededGenerator(seed: timeline.random.next())
        mailboxes[ObjectIdentifier(mailbox)] = { [unowned self] in
            timeline.after(microseconds: delays.chance(95) ? delays.number(5...200) : delays.number(200...Self.mailboxMicrosecondsMax)) { [self] in
                turn(of: loop) { for message in mailbox.takeAll() { message(resident) } }
            }
        }
    }

    func dismantle() {
        for thread in threads.values { thread.process.end() }
        mailboxes = [:]
    }

    // MARK: Simulator

    var nowMicroseconds: Int { timeline.nowMicroseconds }

    func random() -> UInt64 { chance.next() }

    func start(_ timer: LoopTimer, on loop: EventLoop, milliseconds: Int, repeating: Bool) {
        timerCount += 1
        timers[ObjectIdentifier(timer)] = timerCount
        timeline.after(microseconds: max(1, milliseconds * 1000)) { [self, weak timer, number = timerCount, id = ObjectIdentifier(timer)] in
            guard timer != nil else { return }
            turn(of: loop) { [self, weak timer] in
                guard let timer, timers[id] == number else { return }
                if repeating { start(timer, on: loop, milliseconds: milliseconds, repeating: true) }
                timer.fire()
            }
        }
    }

    func cancel(_ timer: LoopTimer) { timers[ObjectIdentifier(timer)] = nil }

    func wake(mailbox: ObjectIdentifier) { mailboxes[mailbox]?() }

    func resolve(host: String, port: UInt16, _ done: @escaping @Sendable (Result<[SocketAddress], IOError>) -> Void) {
        timeline.after(1) { [network] in
            let addresses = network.addresses(of: host).map { SocketAddress($0, port: port) }
            done(addresses.isEmpty ? .failure(IOError("resolve \(host)", detail: "Name or service not known")) : .success(addresses))
        }
    }

    func connect(_ socket: StreamSocket, to address: SocketAddress, options: ConnectOptions) -> any StreamCarrier {
        let wire = SocketWire(self, socket.loop, remote: address)
        wire.socket = socket
        guard let host = threads[ObjectIdentifier(socket.loop)]?.host else { preconditionFailure("Cannot connect from a loop without a thread") }
        timeline.after(microseconds: 100) { [self] in
            switch network.connect(from: host, to: address) {
            case .connected(let end):
                end.userTimeoutMilliseconds = options.userTimeoutMilliseconds
                wire.open(end)
            // A link with waiting requests is tried again at once, so a quicker refusal would only cost CPU time.
            case .refused: timeline.after(5) { wire.fail(.connectFailed(IOError("connect", ECONNREFUSED))) }
            case .silence:
                timeline.after(options.timeoutMilliseconds) { wire.fail(.connectFailed(IOError("connect to \(address)", ETIMEDOUT))) }
            }
        }
        return wire
    }

    func accept(_ accepted: AcceptedSocket, on loop: EventLoop, delegate: any StreamSocketDelegate) -> StreamSocket {
        guard let end = arriving.removeValue(forKey: accepted.descriptor) else { preconditionFailure("Cannot accept when no connection is arriving") }
        let wire = SocketWire(self, loop, remote: accepted.peer)
        let socket = StreamSocket(loop, carrier: wire, peer: accepted.peer, delegate: delegate)
        wire.socket = socket
        wire.open(end)
        return socket
    }

    func abort(_ socket: StreamSocket) { (socket.carrier as? SocketWire)?.end?.abort() }
}
