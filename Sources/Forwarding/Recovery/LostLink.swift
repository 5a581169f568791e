/// The loss of a client's own link: what is known of it, and what becomes of the requests in flight.
public struct LostLink {
    /// How the client goes on.
    public struct Recovery: Equatable {
        /// In the order sent.
        public var verdicts: [ReturnedRequest] = []
        /// What was sent of a request that is still arriving. It belongs before the client's input again.
        public var beginning: [UInt8] = []
        /// Whether an open transaction, or a request that is still arriving, can only end in an error now.
        public var losesUnfinished: Bool = false
    }

    private let unsentBytes: Int
    private let replyHasBegun: Bool
    private let firstRanNot: Bool
    private let isForReload: Bool

    /// - Parameters:
    ///   - unsentBytes: how many of the last bytes given to the link never reached the kernel.
    ///   - replyHasBegun: whether the client has received a part of a reply.
    ///   - firstRanNot: whether the server said that it did not run the first request.
    ///   - isForReload: whether the link is given up on purpose, so that an open transaction goes on elsewhere.
    public init(unsentBytes: Int, replyHasBegun: Bool, firstRanNot: Bool = false, isForReload: Bool = false) {
        self.unsentBytes = unsentBytes
        self.replyHasBegun = replyHasBegun
        self.firstRanNot = firstRanNot
        self.isForReload = isForReload
    }

    /// Unpins the client. Throws if the client must be disconnected, because it would not notice that something was lost.
    public func recover(_ session: inout ClientSession) throws(CloseReason) -> Recovery {
        session.keepsLink = false
        guard let pin = session.pin else { return Recovery() }
        defer { session.unpinned() }
        try checkSurvival(pin, session.rules)
        let record = pin.record
        var recovery = Recovery()
        var sent = record.link.sent.all(unsentBytes: unsentBytes)
        if pin.isStreaming, pin.areRepliesCounted, sent.isEmpty {
            // Redis refuses a value by its announced length. The client has that reply, and must not get a second one.
            record.partial?.fate = .refused([])
        } else if pin.isStreaming {
            _ = sent.popLast()
            // A server may close each link that gets this request, so there is only one more try.
            if let beginning = record.link.sent.beginning, !exchange(&session.hasRestartedRequest, with: true) {
                recovery.beginning = beginning
                record.partial = nil
            }
        }
        let continuesTransaction = isForReload && canQueueAgain(pin, sent)
        recovery.losesUnfinished = pin.isStreaming || pin.isInTransaction && !continuesTransaction
        let requests = LostRequests(sent, firstRanNot: firstRanNot, record.link, of: session)
        record.linkEnded(continuesTransaction: continuesTransaction)
        recovery.verdicts =
            try continuesTransaction ? sent.compactMap(\.request).map(ReturnedRequest.resend) : requests.verdicts(&record.transaction.lost)
        return recovery
    }

    private func checkSurvival(_ pin: Pin, _ rules: SessionRules) throws(CloseReason) {
        let record = pin.record
        if let failure = pin.failure {
            throw CloseReason(failure)
        }
        guard rules.keepsClients, record.link.sent.count == pin.awaitedCount else { throw .linkLost }
        guard !replyHasBegun else { throw .replyCutShort }
        // If such a transaction has run, the client expects another database or user than its record has. Within a transaction, a command
        // about the connection is sent only as the first one in flight.
        let isChangeInFlight = pin.isInTransaction && !(pin.nextKind?.leavesLinkClean ?? true)
        let mayHaveChangedConnection = record.link.awaited.contains(.exec) && (record.transaction.changesConnection || isChangeInFlight)
        guard pin.isReplaceable(rules.kinds), !mayHaveChangedConnection else { throw .stateLost }
        guard !record.standing.lacksNames else { throw .clientMemory }
    }

    /// Returns whether all of an open transaction is kept, and nothing of it has run or failed.
    private func canQueueAgain(_ pin: Pin, _ sent: [SentRequests.Sent]) -> Bool {
        let transaction = pin.record.transaction
        let isWhole = !transaction.lacksQueued && !pin.isStreaming && sent.allSatisfy { $0.request != nil }
        let mayHaveEnded = sent.contains { $0.wasHandedOver && ($0.entry.kind == .exec || $0.entry.kind == .discard) }
        let isPlain = !transaction.isWatching && !transaction.changesConnection
        return transaction.isOpen && isWhole && isPlain && !mayHaveEnded
    }
}
