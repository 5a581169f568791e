import Bytes

/// The unanswered requests on a client's own link, kept to run again if the link is lost.
///
/// There is one entry per awaited reply, oldest first. A request that does not fit into ``bytesMax`` is counted, but not kept.
struct SentRequests: ~Copyable {
    struct Entry {
        var kind: CommandKind
        /// The length of the request, kept or not.
        var byteCount: Int
        var isKept: Bool
        /// When it was sent, in monotonic milliseconds.
        let sentAt: Int
        /// Whether it has lost a link before.
        var isRerun = false
    }

    /// `request` is nil if it was not kept. `wasHandedOver` tells whether all of it reached the kernel.
    typealias Sent = (entry: Entry, request: [UInt8]?, wasHandedOver: Bool)

    let bytesMax: Int
    private var bytes = ByteBuffer()
    /// Whether the last request is still being sent, and its pieces as long as they fit.
    private var isLastBegun = false
    private var pieces = ByteBuffer()
    private var entries = FirstInFirstOut<Entry>()
    /// The length of all requests, kept or not.
    private(set) var totalBytes = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    var count: Int { entries.count }
    /// Memory held for the kept requests, in bytes.
    var keptBytes: Int { bytes.capacity + pieces.capacity }

    /// Removes all requests, but keeps the memory that usual requests need.
    mutating func removeAll() {
        bytes.consume(bytes.count)
        entries.removeAll()
        pieces.removeAll()
        isLastBegun = false
        totalBytes = 0
    }

    /// Adds a request that was sent completely.
    mutating func append(_ request: Span<UInt8>, _ kind: CommandKind, at now: Int, isRerun: Bool = false) {
        let isKept = bytes.count + request.count <= bytesMax
        if isKept { request.withUnsafeBytes { bytes.append($0) } }
        entries.append(Entry(kind: kind, byteCount: request.count, isKept: isKept, sentAt: now, isRerun: isRerun))
        totalBytes += request.count
    }

    /// Adds a request that fits, without its bytes. Those must follow by ``keep(_:)``, together with the bytes of the requests beside it.
    @inline(__always) mutating func announce(_ kind: CommandKind, byteCount: Int, at now: Int) {
        entries.append(Entry(kind: kind, byteCount: byteCount, isKept: true, sentAt: now))
    }

    mutating func keep(_ announced: Span<UInt8>) {
        announced.withUnsafeBytes { bytes.append($0) }
        totalBytes += announced.count
    }

    /// Adds a request that is sent in pieces.
    mutating func appendBegun(_ kind: CommandKind, at now: Int) {
        entries.append(Entry(kind: kind, byteCount: 0, isKept: false, sentAt: now))
        isLastBegun = true
    }

    private var hasAllPieces: Bool { isLastBegun && pieces.count == entries.last?.byteCount }
    /// All that was sent of that request; nil if it is not kept.
    var beginning: [UInt8]? { hasAllPieces ? pieces.withSpan { [UInt8]($0) } : nil }

    /// Notes a piece of that request, after which at least `restBytes` follow.
    mutating func pieceSent(_ piece: Span<UInt8>, restBytes: Int) {
        guard isLastBegun, count > 0 else { return }
        if hasAllPieces, max(0, restBytes) <= bytesMax - bytes.count - pieces.count - piece.count {
            // Growing piece by piece would copy the beginning again.
            _ = pieces.place(for: piece.count + max(0, restBytes))
            piece.withUnsafeBytes { pieces.append($0) }
        } else {
            pieces.removeAll()
        }
        entries.last?.byteCount += piece.count
        totalBytes += piece.count
    }

    /// Notes that all pieces are sent. If the request is kept, returns what `read` finds in it.
    mutating func completeBegun<Finding>(_ read: (Span<UInt8>) -> Finding?) -> Finding? {
        let isKept = hasAllPieces
        var whole = pieces.takeAll()
        isLastBegun = false
        guard isKept else { return nil }
        let finding = whole.withSpan(read)
        entries.last?.isKept = true
        if bytes.isEmpty {
            swap(&bytes, &whole)
        } else {
            whole.withUnsafeBytes { bytes.append($0) }
        }
        return finding
    }

    /// The kind of the command that is answered next; nil if none is awaited.
    var firstKind: CommandKind? { entries.first?.kind }

    mutating func firstTurnedOutToBlock() { entries.first?.kind = .blocking }

    var firstSentAt: Int? { entries.first?.sentAt }

    /// Passes the kept requests to `body`, unless the first one is not among them.
    func withKept(_ body: (Span<UInt8>) -> Void) { if entries.first?.isKept == true { bytes.withSpan(body) } }

    /// The first request; nil if it was not kept.
    var firstRequest: [UInt8]? {
        var request: [UInt8] = []
        return appendFirst(to: &request) ? request : nil
    }

    /// Returns false if any of the first `count` requests was not kept.
    func appendFirst(_ count: Int = 1, to output: inout [UInt8]) -> Bool {
        let (all, kept) = lengths(ofFirst: count)
        guard count <= entries.count, kept == all, kept > 0 else { return false }
        bytes.withSpan { output.append($0, in: 0..<min(kept, $0.count)) }
        return true
    }

    /// Notes that the first `count` requests were answered.
    mutating func removeFirst(_ count: Int = 1) {
        let (all, kept) = lengths(ofFirst: count)
        totalBytes -= all
        bytes.consume(min(kept, bytes.count))
        entries.dropFirst(min(count, entries.count))
    }

    @inline(__always) private func lengths(ofFirst count: Int) -> (all: Int, kept: Int) {
        var sums = (all: 0, kept: 0)
        for index in 0..<min(count, entries.count) {
            let entry = entries[index]
            sums.all &+= entry.byteCount
            sums.kept &+= entry.isKept ? entry.byteCount : 0
        }
        return sums
    }

    /// Returns all requests, oldest first, given that the last `unsentBytes` of the link did not reach the kernel.
    func all(unsentBytes: Int) -> [Sent] {
        var position = 0
        var keptAt = 0
        let handedOver = totalBytes - unsentBytes
        return entries.all.map { entry in
            position += entry.byteCount
            var request: [UInt8]?
            if entry.isKept {
                request = bytes.withSpan { [UInt8]($0.extracting(min(keptAt, $0.count)..<min(keptAt + entry.byteCount, $0.count))) }
                keptAt += entry.byteCount
            }
            return (entry, request, position <= handedOver)
        }
    }
}
