import RESP

/// Judges the requests that were in flight on a client's own link, so that no transaction runs in part or unwatched.
struct LostRequests {
    private let sent: [SentRequests.Sent]
    private let firstRanNot: Bool
    private let firstExpectation: ReplyExpectation?
    private let now: Int
    private let protocolVersion: Int
    private let rules: SessionRules

    init(_ sent: [SentRequests.Sent], firstRanNot: Bool, _ link: borrowing OwnLinkState, of session: borrowing ClientSession) {
        self.sent = sent
        self.firstRanNot = firstRanNot
        firstExpectation = link.awaited.first
        now = link.nowMilliseconds
        protocolVersion = session.state.protocolVersion
        rules = session.rules
    }

    /// - Parameter lost: what was lost before the first request; afterwards, what is lost after the last one.
    func verdicts(_ lost: inout LostTransaction) throws(CloseReason) -> [ReturnedRequest] {
        var verdicts: [ReturnedRequest] = []
        // If MULTI was answered, the requests up to its EXEC are part of that transaction.
        while lost.isOpen, verdicts.count < sent.count {
            verdicts.append(verdictInTransaction(verdicts.count, &lost))
        }
        // After an error for a WATCH, a transaction right behind it would run unwatched. So that WATCH succeeds, and is lost. Nothing before
        // it may be sent again that would end the loss.
        let lastWatch = sent.lastIndex { $0.entry.kind == .watch && ($0.wasHandedOver || $0.request == nil) } ?? -1
        while verdicts.count < sent.count {
            let index = verdicts.count
            switch sent[index].entry.kind {
            case .multi: verdicts += try verdictsOnTransaction(from: index, lastWatch: lastWatch, &lost)
            case .watch where index <= lastWatch:
                verdicts.append(.reply(LocalReply.ok))
                lost = .watchLost
            case .unwatch where index < lastWatch: verdicts.append(.reply(LocalReply.ok))
            default: verdicts.append(verdict(index))
            }
        }
        assert(verdicts.count == sent.count, "Each request has one verdict")
        var later = LaterWrites(rules.kinds, scriptsDeclareKeys: rules.scriptsDeclareKeys())
        for index in verdicts.indices.reversed() {
            verdicts[index] = later.revised(verdicts[index], on: sent[index].request ?? [])
        }
        return verdicts
    }

    private func mayHaveRun(_ index: Int) -> Bool { sent[index].wasHandedOver && !(firstRanNot && index == 0) }

    private func verdictInTransaction(_ index: Int, _ lost: inout LostTransaction) -> ReturnedRequest {
        let kind = sent[index].entry.kind
        if kind == .exec, mayHaveRun(index) {
            lost = .none
            return .unknown
        }
        return .reply(lost.answer(kind, argumentCount: kind == .watch ? 2 : 1, protocolVersion: protocolVersion) ?? LostTransaction.queued)
    }

    /// Judges a transaction whose MULTI is unanswered.
    private func verdictsOnTransaction(from start: Int, lastWatch: Int, _ lost: inout LostTransaction) throws(CloseReason) -> [ReturnedRequest] {
        let end = sent[start...].firstIndex { $0.entry.kind == .exec || $0.entry.kind == .discard } ?? sent.count - 1
        let commands = sent[start...end]
        if sent[end].entry.kind == .exec, sent[end].wasHandedOver {
            lost = .none
            return ReturnedRequest.transaction(commandCount: commands.count, endingIn: .unknown)
        }
        if sent[end].entry.kind == .discard, end < lastWatch {
            return ReturnedRequest.transaction(commandCount: commands.count, endingIn: .reply(LocalReply.ok))
        }
        // None of it can have run, so all of it runs again, or nothing does.
        let requests = commands.compactMap(\.request)
        guard requests.count == commands.count else { throw .clientMemory }
        return requests.map(ReturnedRequest.resend)
    }

    private func verdict(_ index: Int) -> ReturnedRequest {
        let entry = sent[index].entry
        // A WAIT is about earlier writes on its connection, which another master cannot know.
        guard entry.kind != .waitsForReplicas, let whole = sent[index].request else { return mayHaveRun(index) ? .unknown : .notExecuted }
        // If it failed, the commands behind it would run in another database.
        guard entry.kind != .select else { return .resend(whole) }
        let request = index == 0 ? withoutConfirmedNames(whole) : whole
        let age = now - entry.sentAt
        let verdict = RecoveryPolicy.verdict(on: request, wasHandedOver: mayHaveRun(index), kinds: rules.kinds, age: age, ageMax: rules.rerunAgeMax)
        let blockedMilliseconds = entry.kind.blocks(request.span) ? age : 0
        return RecoveryPolicy.isSecondLoss(isRerun: entry.isRerun, blockedMilliseconds: blockedMilliseconds) ? verdict.afterRerun : verdict
    }

    private func withoutConfirmedNames(_ request: [UInt8]) -> [UInt8] {
        switch firstExpectation {
        case .subscribe(_, let left), .unsubscribe(_, let left):
            let arguments = RequestArguments.all(of: request.span)
            return CommandWriter.encode(arguments.prefix(1) + arguments.dropFirst().suffix(left))
        default: return request
        }
    }
}
