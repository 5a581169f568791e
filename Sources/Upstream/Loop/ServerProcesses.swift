import EventLoop
import Forwarding

/// The processes that the watch has last found at each address. It reaches a loop by messages, so a loop learns of the end of its links to a
/// process before it learns of the next process.
public struct ServerProcesses: Sendable {
    /// More than the largest cluster has nodes. Addresses come and go with pods, and the oldest entry then makes room.
    private static let countMax: Int = 4096

    private var entries: [SocketAddress: (mark: ScanCursor.Mark, number: Int)] = [:]
    private var lastNumber: Int = 0

    public init() {}

    subscript(address: SocketAddress) -> ScanCursor.Mark? { entries[address]?.mark }

    /// Returns whether that is news.
    ///
    /// - Parameter runID: nil if the server does not tell.
    public mutating func found(_ runID: String?, at address: SocketAddress) -> Bool {
        let mark: ScanCursor.Mark? = runID.map { ScanCursor.mark(of: $0.utf8) }
        guard mark != self[address] else { return false }
        lastNumber += 1
        entries[address] = mark.map { ($0, lastNumber) }
        if entries.count > Self.countMax, let oldest = entries.min(by: { $0.value.number < $1.value.number }) {
            entries[oldest.key] = nil
        }
        return true
    }
}
