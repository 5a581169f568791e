import Forwarding
import RESP
import Routing

/// Plans the waiting requests of a session again, after a reload has changed the routes.
///
/// It begins once nothing is in flight: what was sent by the former routes may still return, and must not be overtaken.
struct Replanning {
    let session: ClusterSession

    func runIfSettled() {
        guard !session.lanes.contains(where: { lane in lane.awaited.all.contains { $0.place >= session.pending.head } }) else { return }
        // A probe is about the node that has refused its script. The script takes its place if that refusal is proved.
        let probes = session.waiting.filter { $0.record.refusedScript != nil }
        session.waiting.removeAll { $0.record.refusedScript != nil }
        for probe in probes { session.failed(probe.record, part: probe.part, .unknown) }
        let all = session.waiting
        session.dropWaiting()
        for request in all where request.place >= session.pending.head { replan(request) }
        session.hasFormerPlans = false
    }

    private func replan(_ waiting: WaitingRequest) {
        let record = waiting.record
        let bytes = waiting.request
        if record.transaction != nil { return session.transactions.replan(record).map { move(waiting, to: $0) } ?? () }
        if record.isVerbatim { return session.failed(record, part: waiting.part, .noMasterInPool) }
        let isAboutServers =
            record.isSilent || record.addressees != nil || record.answer?.isAnsweredByFirst == true || waiting.slot == ReplyLane.bound
        guard !isAboutServers, let request = Request(kept: bytes.span, session.commands) else { return session.insert(waiting) }
        let traits = session.commands.route(at: request.row).traits
        let plan = Plan(bytes.span, request, session.map, session.commands)
        if waiting.part < 0 {
            record.answer = nil
            record.page = nil
            record.sweep = nil
            record.observer = nil
            record.options.isRerun = waiting.isRerun
            session.run(bytes.span, request, plan, for: record)
        } else if case .slot(let slot) = Plan(keysOf: bytes.span, traits, session.map, session.commands) {
            move(waiting, to: slot)
        } else if case .split(_, let merge) = plan, waiting.part < record.gather().partCount {
            session.split(bytes.span, traits, .by(merge), for: record, part: waiting.part)
        } else {
            session.complete(record, ClusterReply.crossRoute, part: waiting.part)
        }
    }

    private func move(_ waiting: WaitingRequest, to slot: Int) {
        var moved = waiting
        moved.slot = slot
        moved.target = .owner
        moved.since = session.now
        session.insert(moved)
    }
}

extension Request {
    /// Reads a request that a session has kept, with its row in the table of `commands`.
    init?(kept bytes: Span<UInt8>, _ commands: CommandRoutes) {
        self.init(in: bytes, .standard)
        row = commands.table.place(of: bytes.extracting(frame.name), second: bytes.extracting(frame.second))
    }
}
