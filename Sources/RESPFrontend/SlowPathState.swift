import Bytes
import Forwarding
import Upstream

/// What keeps a client from being served at once on a shared link. Few clients have any of it at a time, and all others pay one word for it.
final class SlowPathState {
    enum Refusal: Equatable {
        /// All requests have waited too long.
        case overdue
        /// Their caller has given up, so that they must not run even if there is a link.
        case abandoned
        /// Redis's error, for the request that needs the client's own link.
        case link([UInt8])
    }

    /// Input that is incomplete, or waits for earlier replies or for a link.
    var input = ByteBuffer()
    /// The ages of the waiting requests, if the client's library gives up before the hold ends.
    var heldWrites = HeldWrites()
    var own: OwnLink?
    var pops: WorkerPops.State = WorkerPops.State()
    private(set) var retries: RetryQueue?
    /// The login that a master is checking.
    var login: MasterQuestion? { didSet { oldValue?.abandon() } }
    var selection: SelectQuestion? { didSet { oldValue?.end() } }
    /// Nil unless the client's subscriptions are being restored on its own link.
    var subscriberTicket: AwaitedSubscribers.Ticket?
    /// The pool and the server on which the client has last listened, until a ``GapCheck`` has passed.
    var lostServer: (pool: Int, server: ServerTrace)?
    /// Nil unless the client writes on while its unread replies are at their limit.
    var outputStall: OutputStall?
    /// When a RESET ended the client's login, in monotonic milliseconds; nil while it is logged in.
    var loggedOutAt: Int?
    /// Why the client's requests are refused during the current call.
    var refusal: Refusal?
    /// Whether reading is paused because there is no memory for the client's large input.
    var waitsForMemory = false
    /// Whether the server could not show the client's last name.
    var isNameHidden = false
    /// Whether the client was killed, by itself or another one, so that nothing more runs for it.
    var isKilled = false
    var isDraining = false
    /// Nil while the connection lasts.
    var closeReason: CloseReason?

    var begunRetries: RetryQueue {
        let begun = retries ?? RetryQueue()
        retries = begun
        return begun
    }

    /// The memory of the requests that wait here and on the own link, in bytes.
    var heldBytes: Int { input.capacity + (retries?.byteCount ?? 0) + (own?.unsentBytes ?? 0) }

    var isOver: Bool {
        input.isEmpty && own == nil && retries?.isOver != false && login == nil && subscriberTicket == nil && pops.isOver
            && outputStall == nil && loggedOutAt == nil && !(waitsForMemory || isNameHidden || isKilled || isDraining)
    }
}
