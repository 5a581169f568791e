import EventLoop

/// The processes that the watch has last found at each address. It reaches a loop by messages.
public struct ServerProcesses: Sendable {
    /// More than the largest cluster has nodes. Addresses come and go with pods, and the oldest entry then makes room.
    private static let countMax: Int = 4096

    private struct Entry {
        let runID: String
        let number: Int
        /// The process before it, and when that one still ran, in monotonic milliseconds.
        let former: (runID: String, aliveAt: Int)?
    }

    private var entries: [SocketAddress: Entry] = [:]
    private var lastNumber: Int = 0

    public init() {}

    /// Returns the process behind a link that was ready at `time`. In a partition, such a link can seem to outlive its process.
    func process(at address: SocketAddress, since time: Int) -> String? {
        guard let former = entries[address]?.former, time < former.aliveAt else { return entries[address]?.runID }
        return former.runID
    }

    /// Returns whether that is news.
    ///
    /// - Parameters:
    ///   - runID: nil if the server does not tell.
    ///   - formerAskedAt: when the last question began that the former process has answered there.
    public mutating func found(_ runID: String?, at address: SocketAddress, formerAskedAt: Int) -> Bool {
        guard runID != entries[address]?.runID else { return false }
        lastNumber += 1
        let former: (String, Int)? = entries[address].map { ($0.runID, formerAskedAt) }
        entries[address] = runID.map { Entry(runID: $0, number: lastNumber, former: former) }
        if entries.count > Self.countMax, let oldest = entries.min(by: { $0.value.number < $1.value.number }) {
            entries[oldest.key] = nil
        }
        return true
    }
}
