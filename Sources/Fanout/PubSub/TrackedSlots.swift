import Routing

/// The slots that a tracking client has read. Nobody reports a key that did not exist when its slot moved, so a move outdates them all.
public struct TrackedSlots {
    private var slots: Set<Int> = []

    public init() {}

    public mutating func read(_ slot: Int) { slots.insert(slot) }

    /// Returns whether the client must forget what it has read. If the former owner is no master any longer, the end of its link tells that.
    public func haveMoved(from former: ShardMap, to map: ShardMap) -> Bool {
        slots.contains { slot in
            map.isMoving(slot) != former.isMoving(slot)
                || former.owner(of: slot).map { $0 != map.owner(of: slot) && map.masters.contains($0) } == true
        }
    }
}
