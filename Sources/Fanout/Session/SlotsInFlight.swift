/// Finds the requests of a slot among those that a ``ReplyLane`` awaits. It looks at each request once, and only when it is asked.
struct SlotsInFlight {
    /// The numbers of a slot's last read and last other request, counted over the lane's life.
    private typealias Last = (read: Int, write: Int)
    /// Up to here, a search is cheaper than an index.
    private static let searchedMax: Int = 32

    private var last: [Int32: Last] = [:]
    private var indexedCount: Int = 0

    /// - Parameter sentCount: how many requests the lane has ever had; `awaited` are the last of them.
    mutating func has(_ slot: Int, isRead: Bool, in awaited: ArraySlice<ReplyLane.Awaited>, sentCount: Int) -> Bool {
        guard awaited.count > Self.searchedMax else { return awaited.contains { $0.slot == slot && $0.isRead == isRead } }
        let answeredCount: Int = sentCount - awaited.count
        if indexedCount <= answeredCount {
            last = [:]
            indexedCount = answeredCount
        }
        for request in awaited.suffix(sentCount - indexedCount) {
            indexedCount += 1
            let former: Last = last[request.slot] ?? (0, 0)
            last[request.slot] = request.isRead ? (indexedCount, former.write) : (former.read, indexedCount)
        }
        return last[Int32(slot)].map { (isRead ? $0.read : $0.write) > answeredCount } ?? false
    }
}
