import Forwarding
import Routing

/// Keeps the order of one client's requests for a slot that moves.
///
/// A node can refuse a script, a transaction or a command with several keys of such a slot, and still run the next command. So nothing
/// is sent behind one of these until the node has answered it. All other requests, and all other slots, are pipelined.
struct MovingSlotGuard {
    /// The slots whose last request in flight may be of that kind.
    private var slots: Set<Int> = []

    var isIdle: Bool { slots.isEmpty }

    /// Returns whether a node can refuse `request` alone. The request is the one that the node gets, which may be a script in place of a command.
    static func isNeeded(for request: Span<UInt8>, _ commands: CommandRoutes) -> Bool {
        guard !KeptRequest.kind(of: request, .standard).callsScript, let keys = commands.keys(of: request) else { return true }
        return keys.count > 1
    }

    mutating func close(_ slot: Int) { slots.insert(slot) }

    /// Returns whether requests for `slot` must wait for a reply.
    mutating func holds(_ slot: Int, _ lanes: [ReplyLane]) -> Bool {
        guard slots.contains(slot) else { return false }
        if lanes.contains(where: { $0.awaitsAnything(of: slot) }) { return true }
        slots.remove(slot)
        return false
    }

    /// Guards what is in flight when a move is noticed, because nobody has looked at the kind of those requests.
    mutating func mapChanged(from former: ShardMap, to map: ShardMap, _ lanes: [ReplyLane]) {
        guard map.hasMovingSlots || !isIdle else { return }
        let inFlight: Set<Int> = Set(lanes.flatMap { lane in lane.awaited.all.map { Int($0.slot) } })
        slots = inFlight.filter { slot in
            let beginsToMove: Bool = slot >= 0 && map.isMoving(slot) && !former.isMoving(slot)
            return beginsToMove || slots.contains(slot)
        }
    }
}
