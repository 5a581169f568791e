import Bytes
import RESP

/// The unanswered requests on a client's own link, kept to run again if the link is lost.
///
/// There is one entry per awaited reply, oldest first. A request that does not fit into ``bytesMax`` is counted, but not kept.
struct SentRequests: ~Copyable {
    struct Entry {
        let kind: CommandKind
        /// The length of the request, kept or not.
        var byteCount: Int
        var isKept: Bool
        /// When it was sent, in monotonic milliseconds.
        let sentAt: Int
        /// Whether it has lost a link before.
        var isRerun = false
    }

    private let bytesMax: Int
    private var bytes = ByteBuffer()
    private var entries = FirstInFirstOut<Entry>()
    /// The length of all requests, kept or not.
    private(set) var totalBytes = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    var count: Int { entries.count }
    /// Memory held for the kept requests, in bytes.
    var keptBytes: Int { bytes.capacity }

    /// Removes all requests, but keeps the memory that usual requests need.
    mutating func removeAll() {
        bytes.consume(bytes.count)
        entries.removeAll()
        totalBytes = 0
    }

    /// Adds a request that was sent completely.
    mutating func append(_ request: Span<UInt8>, _ kind: CommandKind, at now: Int, isRerun: Bool = false) {
        let isKept = bytes.count + request.count <= bytesMax
        if isKept { request.withUnsafeBytes { bytes.append($0) } }
        entries.append(Entry(kind: kind, byteCount: request.count, isKept: isKept, sentAt: now, isRerun: isRerun))
        totalBytes += request.count
    }

    /// Adds a request that is sent in pieces, and therefore not kept.
    mutating func appendBegun(_ kind: CommandKind, at now: Int) {
        entries.append(Entry(kind: kind, byteCount: 0, isKept: false, sentAt: now))
    }

    /// Notes that a piece of the last request was sent.
    mutating func pieceSent(_ byteCount: Int) {
        guard count > 0 else { return }
        entries.last?.byteCount += byteCount
        totalBytes += byteCount
    }

    /// The kind of the command that is answered next; nil if none is awaited.
    var firstKind: CommandKind? { entries.first?.kind }

    var firstSentAt: Int? { entries.first?.sentAt }

    /// Passes the kept requests to `body`, unless the first one is not among them.
    func withKept(_ body: (Span<UInt8>) -> Void) { if entries.first?.isKept == true { bytes.withSpan(body) } }

    /// The first request; nil if it was not kept.
    var firstRequest: [UInt8]? {
        var request: [UInt8] = []
        return appendFirst(to: &request) ? request : nil
    }

    /// Returns false if the first request was not kept.
    func appendFirst(to output: inout [UInt8]) -> Bool {
        guard let first = entries.first, first.isKept else { return false }
        bytes.withSpan { output.append($0, in: 0..<min(first.byteCount, $0.count)) }
        return true
    }

    /// Notes that the first request was answered.
    mutating func removeFirst() {
        guard let first = entries.first else { return }
        totalBytes -= first.byteCount
        if first.isKept { bytes.consume(min(first.byteCount, bytes.count)) }
        entries.dropFirst()
    }

    /// Returns all requests, oldest first. `request` is nil if it was not kept. `wasHandedOver` tells whether all of it reached
    /// the kernel, given that the last `unsentBytes` of the link did not.
    func all(unsentBytes: Int) -> [(entry: Entry, request: [UInt8]?, wasHandedOver: Bool)] {
        var position = 0
        var keptAt = 0
        let handedOver = totalBytes - unsentBytes
        return entries.all.map { entry in
            position += entry.byteCount
            var request: [UInt8]?
            if entry.isKept {
                var copy: [UInt8] = []
                bytes.withSpan { copy.append($0, in: min(keptAt, $0.count)..<min(keptAt + entry.byteCount, $0.count)) }
                keptAt += entry.byteCount
                request = copy
            }
            return (entry, request, position <= handedOver)
        }
    }
}
