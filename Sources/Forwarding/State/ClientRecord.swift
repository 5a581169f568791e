/// All that a client has begun or turned on, besides its ``SessionState``. Most clients have nothing of it, and so have no record.
///
/// The transaction and the standing state belong to the client, and outlive every link. Only ``link`` ends with a link, and ``linkEnded``
/// is the one way to end it.
final class ClientRecord {
    var transaction = ClientTransaction()
    var standing = StandingState()
    /// The request that has begun to arrive.
    var partial: PartialRequest?
    /// Whether SCRIPT DEBUG YES was refused. A client that ignores the refusal expects the writes of its scripts to be undone.
    var expectsDebugger: Bool = false
    private(set) var isPinned: Bool = false
    /// As new unless the client is pinned.
    var link: OwnLinkState

    init(bytesMax: Int) { link = OwnLinkState(bytesMax: bytesMax) }

    var isEmpty: Bool { !isPinned && partial == nil && transaction.lost == .none && standing.isEmpty && !expectsDebugger }
    /// Whether the client has state that no link has.
    var needsRestoration: Bool { !link.hasClientState && (!standing.isEmpty || transaction.continuesElsewhere) }
    var keptBytes: Int { link.sent.keptBytes + standing.keptBytes + transaction.queued.count }

    func linkBegan(now: Int) {
        assert(!isPinned, "Cannot pin a client that is pinned")
        link.hasClientState = !needsRestoration
        link.nowMilliseconds = now
        isPinned = true
    }

    /// Notes that the client has left its own link, for whatever reason.
    ///
    /// - Parameter continuesTransaction: whether an open transaction is queued again on the next link.
    func linkEnded(continuesTransaction: Bool = false) {
        transaction.linkEnded(continuesElsewhere: continuesTransaction)
        // The rest of the request is data, and must never be read as commands.
        if partial?.fate == .streamed {
            partial?.fate = .cutShort
        }
        link.restart()
        isPinned = false
    }

    /// Notes that the new link has the client's state.
    func wasRestored() {
        assert(isPinned && link.awaited.isEmpty, "Cannot restore state without an idle link")
        transaction.wasQueuedAgain()
        standing.countNames()
        link.wasRestored(isInTransaction: transaction.isOpen, isMonitoring: standing.options.isMonitoring)
    }

    /// Checks, in debug builds, what must hold before each request.
    func assertInvariants() {
        assert(isPinned || link.awaited.isEmpty, "Replies are awaited on a link that the client has left")
        assert(isPinned || !transaction.isOpen && !transaction.isWatching, "A transaction has lost its link unnoticed")
        assert(isPinned || partial?.fate != .streamed, "A request is streamed to a link that the client has left")
        assert(!isPinned || link.hasClientState, "A request would run before the client's state is restored")
    }
}

/// Keeps empty records for reuse. Most clients need one for a single transaction or call, which should not allocate each time.
final class ClientRecordReserve {
    private static let countMax: Int = 64
    private var records: [ClientRecord] = []

    func take(bytesMax: Int) -> ClientRecord { records.popLast() ?? ClientRecord(bytesMax: bytesMax) }

    func recycle(_ record: ClientRecord) {
        assert(record.isEmpty, "Cannot give one client's state to another")
        if records.count < Self.countMax {
            records.append(record)
        }
    }
}
