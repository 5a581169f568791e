/// The slots of the requests that wait. A later request of one of them must wait too.
struct WaitingSlots {
    private var slots: Set<Int> = []
    private var hasAll: Bool = false

    mutating func add(_ request: WaitingRequest) {
        slots.insert(request.slot)
        hasAll = hasAll || request.isForAll
    }

    mutating func addAll() { hasAll = true }

    func contains(_ slot: Int) -> Bool { hasAll || slots.contains(slot) }
}
