import Bytes
import Forwarding
import RESP

/// Reads the requests on one link, whole or in pieces, and tells what each means for the confirmation of writes.
struct RequestSorter {
    struct Piece {
        var byteCount: Int
        /// Whether a request begins with it. Otherwise it continues one, and only ``byteCount`` counts.
        var isFirst = true
        var isWhole = true
        var kind = CommandKind.unknown
        var writes = false
        var readsData = false
        /// Whether it is about the request after it, like ASKING.
        var bindsNext = false
        var keyspaceCommand: KeyspaceCommand?
        /// The argument of a SELECT.
        var database: Int?
    }

    private let kinds: CommandKinds
    private var scanner = RequestScanner()
    private(set) var isMidRequest = false
    /// Whether the bytes are no requests, so that all of them count as writes.
    private var isUnreadable = false
    private var isBound = false
    private(set) var isInTransaction = false
    /// Whether the open transaction has anything that must be confirmed.
    private(set) var queued = (writes: false, readsData: false)
    /// How many results its EXEC would have.
    private(set) var queuedCount = 0
    /// Whether requests and replies can no longer be matched: after SUBSCRIBE, MONITOR or CLIENT REPLY.
    private(set) var isUncountable = false

    init(_ kinds: CommandKinds) { self.kinds = kinds }

    /// Whether a command of the proxy may be sent now, and would be answered at once.
    var mayInsert: Bool { !isMidRequest && !isBound && !isInTransaction && !isUncountable }

    /// Returns the next piece; nil if more bytes must come. ``take(_:of:)`` goes on behind it.
    func peek(_ bytes: Span<UInt8>) -> Piece? {
        if !isMidRequest, !isUnreadable, let frame = RequestScanner.wholeRequest(bytes, limits: .checkedBefore) {
            var whole = piece(frame, in: bytes)
            // Its second reply would be taken for that of a marker. A long SET has this kind only because its options are still to come.
            if whole.kind == .mayAnswerTwice {
                whole.kind = .disguised
            }
            return whole
        }
        var copy = self
        return copy.scan(bytes)
    }

    mutating func take(_ piece: Piece, of bytes: Span<UInt8>) {
        if isMidRequest || !piece.isWhole { _ = scan(bytes) }
        guard piece.isFirst else { return }
        isBound = piece.bindsNext
        if piece.kind.hidesReplies { isUncountable = true }
        if isInTransaction { queued = (queued.writes || piece.writes, queued.readsData || piece.readsData) }
        if isInTransaction, piece.kind != .multi, piece.kind != .watch { queuedCount += 1 }
        if piece.kind == .multi, !isInTransaction {
            isInTransaction = true
            queued = (false, false)
            queuedCount = 0
        }
        if piece.kind == .exec || piece.kind == .discard || piece.kind == .reset { isInTransaction = false }
    }

    /// Measures the whole, plain writes that `bytes` begin with. Outside of a transaction they change nothing here, and need no ``take(_:of:)``.
    func plainWrites(in bytes: Span<UInt8>) -> (count: Int, byteCount: Int) {
        var count = 0
        var end = 0
        var writingRow = -1
        while let frame = RequestScanner.wholeRequest(bytes.extracting(end..<bytes.count), limits: .checkedBefore) {
            let request = Request(frame, in: bytes.extracting(end..<bytes.count), kinds)
            guard request.kind == .plain, let row = request.row, row == writingRow || CommandTable.standard[row].flags.contains(.write) else { break }
            writingRow = row
            count &+= 1
            end &+= frame.byteCount
        }
        return (count, end)
    }

    /// Returns whether the transaction that `bytes` begin with is whole, and only reads.
    func isReadOnlyTransaction(_ bytes: Span<UInt8>) -> Bool { isWholeTransaction(bytes, mayWrite: false) }

    func isWholeTransaction(_ bytes: Span<UInt8>, mayWrite: Bool = true) -> Bool {
        var start = 0
        while let frame = RequestScanner.wholeRequest(bytes.extracting(start..<bytes.count), limits: .checkedBefore) {
            let next = piece(frame, in: bytes.extracting(start..<bytes.count))
            if next.writes, !mayWrite { return false }
            if next.kind == .exec || next.kind == .discard { return true }
            start += frame.byteCount
        }
        return false
    }

    private mutating func scan(_ bytes: Span<UInt8>) -> Piece? {
        guard bytes.count > 0 else { return nil }
        var next: Piece
        switch isUnreadable ? .nothing(byteCount: 0) : scanner.scan(bytes, limits: .checkedBefore) {
        case .complete(let frame) where !frame.isInline:
            guard exchange(&isMidRequest, with: false) else { return piece(frame, in: bytes) }
            return Piece(byteCount: frame.byteCount, isFirst: false)
        case .incomplete where isMidRequest: next = Piece(byteCount: 0, isFirst: false)
        case .incomplete:
            guard let head = scanner.incompleteHead else { return nil }
            next = piece(head, in: bytes)
        case .complete, .nothing, .malformed:
            (isUnreadable, isMidRequest) = (true, true)
            return Piece(byteCount: bytes.count, isWhole: false, kind: .disguised, writes: true)
        }
        next.byteCount = scanner.passableBytes(of: bytes.count)
        scanner.passed(next.byteCount)
        (isMidRequest, next.isWhole) = (true, false)
        return next.byteCount > 0 ? next : nil
    }

    private func piece(_ frame: RequestFrame, in bytes: Span<UInt8>) -> Piece {
        let request = Request(frame, in: bytes, kinds)
        let traits = request.row.map { CommandTable.standard[$0] }
        var piece = Piece(byteCount: frame.byteCount, kind: request.kind)
        piece.readsData = traits?.isReadOnly ?? true
        if request.kind == .read || request.kind == .scan { piece.keyspaceCommand = KeyspaceCommand(frame, in: bytes) }
        guard request.kind != .read else { return piece }
        if request.kind == .select { piece.database = Decimal.parse(bytes.extracting(frame.second)).map { Int($0) } }
        let name = bytes.extracting(frame.name)
        piece.bindsNext =
            ASCII.equalsIgnoringCase(name, "ASKING")
            || request.kind == .spending && ASCII.equalsIgnoringCase(bytes.extracting(frame.second), "CACHING")
        // A call without a script runs nothing. It only asks a node whether it serves the keys.
        let runsScript = request.kind.callsScript && (frame.second.lowerBound == 0 || !frame.second.isEmpty)
        piece.writes = traits.map { $0.flags.contains(.write) || runsScript && !$0.isReadOnly } ?? true
        return piece
    }
}

extension CommandKind {
    /// Whether it may have no reply, or several, or change that for later commands.
    var hidesReplies: Bool {
        switch self {
        case .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe, .clientReply, .monitor, .endless, .stays, .scriptDebug,
            .disguised:
            true
        default: false
        }
    }

    /// Whether later commands may run in another database, or as another user.
    var changesSession: Bool { self == .select || self == .auth || self == .hello || self == .reset }
}
