import Bytes
import Routing

/// Reads that replicas may answer.
extension ClusterSession {
    /// How long a replica is avoided that has lost its link, or has refused reads again and again, in milliseconds.
    private static let avoidanceMilliseconds = 1000
    /// How long to wait before the same request is refused again, in milliseconds.
    private static let pauseMilliseconds = 10
    /// How long a pipeline stays with the master after a read of a written key, in milliseconds. Each change of server costs a round trip.
    private static let diversionMilliseconds = 10

    /// Returns the node for a request: the owner of `slot`, or a replica of it. Nil if there is none now.
    @inline(__always) func server(of slot: Int, for request: Span<UInt8>, as sent: ServerRequest?, isRead: Bool, _ map: ShardMap) -> ClusterMap.Node?
    {
        guard let owner = map.owner(of: slot) else { return nil }
        // A replica does not know which keys have left already.
        guard isRead, !map.isMoving(slot) else { return owner }
        return switch chooseServer(for: request, as: sent, slot: slot, owner) {
        case .master: owner
        case .replica(let node): node
        case .nobody, .later: nil
        }
    }

    /// Does the same for one of several keys. Nil also if the other keys of `slot` have a say.
    @inline(__always) func server(of slot: Int, forKey key: Span<UInt8>, isRead: Bool) -> ClusterMap.Node? {
        guard let owner = map.owner(of: slot) else { return nil }
        guard isRead, !map.isMoving(slot) else { return owner }
        switch usualServer(for: owner) {
        case .master: return owner
        case .replica(let node): return links.readCheck(at: node, of: owner)?.allows(key: key) == false || isDiverted(slot, to: owner) ? nil : node
        case .nobody, .later: return nil
        }
    }

    /// Returns the server for a read. Reads of one slot are at one server at a time, or a later one could see older data.
    private func chooseServer(for request: Span<UInt8>, as sent: @autoclosure () -> ServerRequest?, slot: Int, _ owner: ClusterMap.Node)
        -> ReadServers.Choice
    {
        reads.isChangingServer = false
        let usual = usualServer(for: owner)
        guard case .replica(let replica) = usual, let check = links.readCheck(at: replica, of: owner) else { return usual }
        if !passes(check, request, as: sent()) {
            reads.divertedAt = now
            reads.isChangingServer = awaitsReplicaRead(of: slot)
        } else if isDiverted(slot, to: owner), let divertedAt = reads.divertedAt {
            reads.isChangingServer = now - divertedAt > Self.diversionMilliseconds
        } else {
            return usual
        }
        return reads.isChangingServer ? .later : .master
    }

    private func passes(_ check: ReadCheck, _ request: Span<UInt8>, as sent: ServerRequest?) -> Bool {
        guard let renamed = sent?.bytes else { return check.allows(request, commands.table) }
        return check.allows(renamed.span, commands.table)
    }

    private func isDiverted(_ slot: Int, to owner: ClusterMap.Node) -> Bool {
        reads.divertedAt != nil && lanes.contains { $0.node == owner && $0.awaitsRead(of: slot) }
    }

    func awaitsChangeOfServer(_ request: WaitingRequest) -> Bool {
        request.mayAskReplica && reads.isChangingServer && lanes.contains { $0.awaitsRead(of: request.slot) }
    }

    /// Returns the server for a read of keys of `owner` that no other client has written.
    private func usualServer(for owner: ClusterMap.Node) -> ReadServers.Choice {
        guard let servers = links.readServers(of: owner), servers.policy != .master else { return .master }
        // What the client has written must have been answered before a time can be given for it.
        if servers.isConsistent, lanes.contains(where: \.awaitsWrite) || waiting.contains(where: { !$0.mayAskReplica }) { return .master }
        if servers.isConsistent, !servers.isMasterSilent, links.isServing(owner), lanes.contains(where: \.awaitsFreshRead) { return .master }
        let choice = servers.choose(
            &reads[owner], turn: links.nextTurn(at: owner), now: now, reshardedAt: map.reshardedAt(owner), isMasterServing: links.isServing(owner)
        ) { [links, lanes, now] node in
            links.isServing(node) && lanes.first { $0.node == node }?.avoidedUntil ?? 0 <= now
        }
        // What a client that writes sees there, a replica must have before it is asked again. Others are there because their replica is lost,
        // and would never leave.
        if choice == .master, servers.isConsistent, reads.wroteAt > 0 { lane(of: owner).awaitsFreshRead = true }
        return choice
    }

    /// Sends a read to a replica or its owner. Returns nil if the owner is to have it, false if it must wait.
    func startRead(_ request: WaitingRequest) -> Bool? {
        guard request.mayAskReplica, case .owner = request.target, request.slot >= 0, !map.isMoving(request.slot),
            let owner = map.owner(of: request.slot)
        else { return nil }
        let bytes = request.request
        switch chooseServer(for: bytes.span, as: rewritten(bytes.span, pool: map.pool(ofSlot: request.slot)), slot: request.slot, owner) {
        case .master: return nil
        case .later: return false
        case .nobody:
            complete(request.record, ClusterReply.noReplica, part: request.part)
            return true
        case .replica(let node):
            guard links.canSend(to: node) else { return isRefused(request, byReplica: node) }
            put(request, into: lane(of: node))
            return true
        }
    }

    /// Lets another server answer a client that `node` refuses, as a replica does that does not know the client's user. If there is no
    /// other, the client gets the error. Returns false if the read must wait.
    private func isRefused(_ request: WaitingRequest, byReplica node: ClusterMap.Node) -> Bool {
        let lane = lane(of: node)
        if lane.avoidedUntil > now { return isRefused(request, by: node) }
        if links.refusal(by: node) != nil { lane.avoidedUntil = now + Self.avoidanceMilliseconds }
        return false
    }

    /// Returns whether a replica owes the reply to a read of `slot`, or of any for -1. A write that did not wait for it could be seen by it.
    func awaitsReplicaRead(of slot: Int) -> Bool {
        map.hasReplicas
            && lanes.contains { lane in
                !lane.awaited.isEmpty && !map.masters.contains(lane.node)
                    && (slot < 0 ? lane.awaited.all.contains(where: \.isRead) : lane.awaitsRead(of: slot))
            }
    }

    func isOfReplica(_ awaited: ReplyLane.Awaited, from node: ClusterMap.Node) -> Bool {
        awaited.isRead && awaited.slot >= 0 && !awaited.isAsking && !map.masters.contains(node)
    }

    /// Runs a read elsewhere that a replica has refused.
    func readRefused(_ request: [UInt8], _ next: ReplyLane.Awaited, _ lane: ReplyLane) {
        lane.readWasRefused(now: now, avoidanceMax: Self.avoidanceMilliseconds)
        let record = pending.record(at: next.place)
        var again = WaitingRequest(record, returned: request, next)
        if record.refusedSince == 0 { record.refusedSince = now } else { again.notBefore = now + Self.pauseMilliseconds }
        again.since = record.refusedSince
        again.isRerun = next.isRerun
        insert(again)
        pumpAfterRefusal(by: lane)
    }

    /// Notes that a replica has lost the link.
    func avoid(_ lane: ReplyLane) {
        if lane.awaited.first.map({ isOfReplica($0, from: lane.node) }) == true { lane.avoidedUntil = now + Self.avoidanceMilliseconds }
    }

    /// Notes the time after a master has answered, in monotonic milliseconds. A replica that has everything up to then has what the client
    /// has written.
    public func answered(by node: ClusterMap.Node, at time: Int) {
        guard let lane = lanes.first(where: { $0.node == node }) else { return }
        if lane.awaitsFreshRead {
            reads.saw(node, at: time)
            lane.awaitsFreshRead = !lane.awaited.isEmpty
        }
        guard lane.awaitsWrite else { return }
        reads.wrote(at: time)
        lane.awaitsWrite = lane.awaited.first.map { $0.place <= lane.lastWritePlace } ?? false
    }
}
