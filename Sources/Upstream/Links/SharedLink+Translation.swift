import Forwarding

/// Requests whose replies are translated, each on a link for itself.
extension SharedLink {
    /// Sends a complete request, whose reply goes to `owner`. Returns false without sending if its cursor is another server's,
    /// and scans are not to be restarted. The link must be ready, and made for such requests.
    ///
    /// - Parameter written: the request as the client sent it.
    public func submitTranslated(_ request: [UInt8], written: [UInt8], for owner: RequestLedger.Owner) -> Bool {
        var sent = request
        if translation == .cursor {
            guard let mark = currentMark else { return false }
            continuedMark = nil
            switch ScanCursor.verdict(on: request.span, mark: mark) {
            case .asItIs: break
            case .rewritten(let rewritten): (sent, continuedMark) = (rewritten, mark)
            case .stale(let restarted):
                guard context.settings.failover.restartsScans else { return false }
                pool.counters.scansRestarted += 1
                sent = restarted
            }
        }
        translatedHead = []
        if session.ledger.isEmpty { waitingSince = loop.nowMilliseconds }
        // If the link is lost, the original request runs again, and its cursor is checked for the next server.
        written.withUnsafeBytes { session.ledger.append(owner, $0, at: loop.nowMilliseconds) }
        link?.send(sent)
        return true
    }

    /// A link to several masters outlives each of them, so their addresses stand for them all.
    private var currentMark: ScanCursor.Mark? {
        pool.cluster.map { ScanCursor.mark(of: $0.masterAddresses.joined(separator: " ").utf8) } ?? link?.serverMark
    }

    /// Translates the beginning of a reply, then continues with the rest.
    func translate(_ bytes: UnsafeRawBufferPointer) {
        guard let link, var head = translatedHead else { return }
        head.append(contentsOf: bytes)
        switch translated(head.span) {
        case .incomplete: translatedHead = head
        case .asItIs:
            translatedHead = nil
            head.withUnsafeBytes { self.link(link, received: $0) }
        case .replaced(let count, let first):
            translatedHead = nil
            head.replaceSubrange(0..<count, with: first)
            head.withUnsafeBytes { self.link(link, received: $0) }
        }
    }

    /// Handles the reply to a CLIENT KILL. Redis permitted it, but does not know the client itself.
    private func killed(_ client: NamedClient, _ head: Span<UInt8>) -> ReplyTranslation.Outcome {
        let none: StaticString = ":0\r\n"
        guard head.count >= none.utf8CodeUnitCount else { return .incomplete }
        guard head.begins(with: none) else { return .asItIs }
        context.kill(client.number, pool: pool.index)
        return .replaced(count: none.utf8CodeUnitCount, by: Array(":1\r\n".utf8))
    }

    private func translated(_ head: Span<UInt8>) -> ReplyTranslation.Outcome {
        switch translation {
        case .cursor:
            ScanCursor.marked(head, continuedMark ?? currentMark ?? ScanCursor.unmarked, isStale: continuedMark.map { $0 != currentMark } ?? false)
        case .information where pool.settings.countsClients:
            InformationReply.counted(
                head, difference: pool.clientsLessLinks, presentsCluster: context.settings.listen.presentsCluster)
        case .client(let client) where client.action == .kill || client.action == .killOthers: killed(client, head)
        case .client, .information, nil: .asItIs
        }
    }
}
