import EventLoop
import Logging

/// Starts another process that takes over the listening sockets from this one.
///
///     serving ──the other process is started──▶ awaiting ──it has found the master──▶ retired
///        ▲                                          │
///        └────────── it ends or times out ──────────┘
final class Upgrade {
    enum Outcome {
        /// The process with this ID serves. It gives its orders over the channel.
        case serves(Int32, ProcessChannel)
        case failed(String)
    }

    /// How long the other process may take to find the master, because a failover may be in progress.
    private static let timeoutMilliseconds = 30_000

    private let log: Logger
    private var successor: SuccessorProcess?
    private var isAwaiting = false

    init(_ log: Logger) { self.log = log }

    /// Starts the other process. `done` is called once it serves or has failed.
    func begin(_ loop: EventLoop, _ sockets: [ListeningSocket], _ destinations: Destinations, _ done: @escaping (Outcome) -> Void) {
        guard !isAwaiting else { return fail("an upgrade is already in progress", done) }
        do throws(IOError) {
            successor = try SuccessorProcess(loop, sockets, note: destinations.text, timeoutMilliseconds: Self.timeoutMilliseconds) {
                [unowned self] outcome in
                isAwaiting = false
                switch outcome {
                case .serves(let channel):
                    let id = successor?.processID ?? 0
                    log.notice("another process serves from now on", metadata: ["pid": "\(id)"])
                    done(.serves(id, channel))
                case .failed(let reason): fail("the new process does not serve: \(reason)", done)
                }
            }
            isAwaiting = true
            log.notice("upgrade: another process is started", metadata: ["pid": "\(successor?.processID ?? 0)"])
        } catch {
            fail("the new process cannot be started: \(error)", done)
        }
    }

    /// Ends the other process if it does not serve yet, because the whole service is ending.
    func giveUp() { if isAwaiting { successor?.giveUp() } }

    /// Logs the reason too, because the sender of a signal gets no answer.
    func fail(_ reason: String, _ done: (Outcome) -> Void) {
        log.error("no upgrade", metadata: ["reason": "\(reason)"])
        done(.failed(reason))
    }
}
