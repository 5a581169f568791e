import Bytes
import Forwarding
import Routing

/// A reply that is not passed on as it comes: made of several nodes' replies, or repeated after a redirection.
final class GatheredAnswer {
    let place: Int
    /// The node that gave the last reply.
    var node: ClusterMap.Node = -1
    /// If not, the replies of the masters that are left will do.
    var needsEveryPart = true
    private var skipped: Set<Int> = []
    /// What a node has ended a blocked XREADGROUP with. The client gets it if the stream is really gone, and has not moved.
    var unblocking: [UInt8]?
    /// Whether the parts are the same request to several masters, of which the first reply counts.
    var isAnsweredByFirst = false
    /// What gives the replies to some parts the client's names for keys.
    var rewrites: [Int: ReplyRewrite] = [:]
    private let merge: ReplyMerge
    private let keyParts: [Int]
    private let request: [UInt8]
    private let heldRequest: HeldShare?
    private var replies: ReplyParts { didSet { held.change(to: replies.byteCount) } }
    private var held = HeldBytes()
    private var missingCount: Int
    /// What became of a part that has no reply. If any may have run, that counts.
    private var failure: RequestFailure?
    let changesData: Bool
    private let bytesMax: Int
    private var isTooLarge = false
    /// Parts that are asked for again in pieces. The pieces have the numbers from `first` on, after those of all parts.
    private var divisions: [(part: Int, first: Int, answer: GatheredAnswer)] = []

    /// - Parameter keyParts: the part that is about each key of the request; empty if each part is about the next key.
    init(
        place: Int, partCount: Int = 1, _ merge: ReplyMerge = .by(.succeeded), keyParts: [Int] = [], request: [UInt8] = [],
        changesData: Bool = true,
        bytesMax: Int = .max
    ) {
        self.place = place
        self.merge = merge
        self.keyParts = keyParts
        self.request = request
        heldRequest = HeldShare(request.count)
        self.changesData = changesData
        self.bytesMax = bytesMax
        replies = ReplyParts(count: partCount)
        missingCount = partCount
    }

    var heldBytes: Int { replies.byteCount }
    var requestBytes: Int { request.count }
    /// What has come of the only reply, if that is large, no error, and reaches the client unchanged.
    var largeBeginning: [UInt8]? {
        let isVerbatim =
            replies.count == 1 && merge == .by(.succeeded) && bytesMax == .max && !isComplete && rewrites.values.allSatisfy(\.changesOnlyErrors)
        return isVerbatim && replies.byteCount > 16 << 10 && !isError(0) ? Array(replies[0]) : nil
    }
    var partCount: Int { replies.count }
    var hasFailed: Bool { failure != nil }
    var isComplete: Bool { missingCount <= 0 }

    /// Lets `pieces` gather the reply to `part`. Returns the number of its first piece.
    func divide(_ part: Int, into pieces: GatheredAnswer) -> Int {
        let first = divisions.last.map { $0.first + $0.answer.partCount } ?? partCount
        divisions.append((part, first, pieces))
        return first
    }

    /// Applies `change` to the answer of which `number` is a piece, and takes that over once it is complete.
    private func changePiece(_ number: Int, _ change: (GatheredAnswer, Int) -> Void) {
        guard let (part, first, pieces) = divisions.last(where: { $0.first <= number }), !pieces.isComplete else { return }
        change(pieces, number - first)
        guard pieces.isComplete else { return }
        if let failure = pieces.verdict { return failed(part, failure) }
        pieces.reply.withUnsafeBytes { append($0, to: part) }
        completed(part)
    }

    func append(_ bytes: UnsafeRawBufferPointer, to part: Int) {
        guard divisions.isEmpty || part < partCount else { return changePiece(part) { $0.append(bytes, to: $1) } }
        guard !isAnsweredByFirst || !isComplete, skipped.isEmpty || !skipped.contains(part) else { return }
        guard !isTooLarge, replies.byteCount + bytes.count <= bytesMax else {
            if !isTooLarge { replies.removeAll() }
            isTooLarge = true
            return
        }
        replies.append(bytes, to: part)
    }

    /// Whether ``append(run:from:ends:_:)`` may be used.
    var takesRuns: Bool { !isAnsweredByFirst && bytesMax == .max && !isComplete && divisions.isEmpty && skipped.isEmpty }

    /// Adds the whole replies from `start` on that are parts of this answer. Returns their number.
    ///
    /// - Parameters:
    ///   - ends: where each reply ends in `bytes`.
    ///   - awaited: what each of them answers.
    func append(run bytes: UnsafeRawBufferPointer, from start: Int, ends: ArraySlice<Int>, _ awaited: ArraySlice<ReplyLane.Awaited>) -> Int {
        let count = replies.append(run: bytes, from: start, ends: ends.span, awaited.span, place: place)
        missingCount -= count
        return count
    }

    func restart(_ part: Int) {
        guard divisions.isEmpty || part < partCount else { return changePiece(part) { $0.restart($1) } }
        if !isComplete { replies.remove(part) }
    }

    /// Forgets the only reply, to take another one.
    func reopen() {
        replies = ReplyParts(count: 1)
        missingCount = 1
    }

    func completed(_ part: Int) {
        guard divisions.isEmpty || part < partCount else { return changePiece(part) { $0.completed($1) } }
        guard isAnsweredByFirst else {
            if skipped.isEmpty || !skipped.contains(part) { missingCount -= 1 }
            return
        }
        guard !isComplete else { return }
        let first = replies[part]
        replies = ReplyParts(count: 1)
        first.withUnsafeBytes { replies.append($0, to: 0) }
        missingCount = 0
    }

    /// Gives up on a part whose reply has not ended. Returns false if it is needed, as the last one always is.
    ///
    /// - Parameter isObsolete: whether its node is no longer one of those that the request is about.
    func skip(_ part: Int, isObsolete: Bool = false) -> Bool {
        guard !skipped.contains(part) else { return true }
        guard isObsolete || !needsEveryPart, skipped.count + 1 < partCount else { return false }
        skipped.insert(part)
        replies.remove(part)
        missingCount -= 1
        return true
    }

    /// Completes an answer that nobody gets without its missing parts.
    func giveUp() { missingCount = 0 }

    func failed(_ part: Int, _ failure: RequestFailure) {
        guard divisions.isEmpty || part < partCount else { return changePiece(part) { $0.failed($1, failure) } }
        if isAnsweredByFirst {
            guard !isComplete else { return }
            missingCount = 1
        }
        if self.failure != .unknown { self.failure = failure }
        replies.remove(part)
        missingCount -= 1
    }

    /// Passes on the whole answer, once it is complete.
    func pass(to answers: any ClusterAnswers) {
        if let verdict { return answers.answerEnded(verdict) }
        let isPassed = merge == .by(.values) && keyParts.isEmpty && replies.passElementsInOrder(to: answers.answer)
        if !isPassed { reply.withUnsafeBytes { answers.answer($0) } }
        answers.answerEnded(nil)
    }

    /// Whether the server has answered every part, and none with an error.
    var isSuccess: Bool { failure == nil && !isTooLarge && !(0..<replies.count).contains(where: isError) }

    /// Whether it is the result of a transaction that has run.
    var isResult: Bool { isSuccess && replies[0].first == UInt8(ascii: "*") && !replies[0].starts(with: ClusterReply.nullArray) }

    func isError(_ part: Int) -> Bool { replies[part].first == UInt8(ascii: "-") }

    /// What the client must be told in place of a reply; nil if every part has one. If one part ran, "not executed" would be a lie.
    var verdict: RequestFailure? {
        failure != nil && changesData && (0..<replies.count).contains { !replies[$0].isEmpty } ? .unknown : failure
    }

    /// The whole answer, once it is complete.
    var reply: [UInt8] {
        if let verdict { return verdict.reply }
        if isTooLarge { return Self.tooLarge }
        if let unblocking, replies[0].starts(with: "-NOGROUP".utf8) { return unblocking }
        if !skipped.isEmpty { return merge.merged(clientReplies.filter { !$0.isEmpty }, request: request) }
        if case .results = merge { return results }
        if case .by(.succeeded) = merge, rewrites.isEmpty, replies.count == 1 || replies.count > 1 && isSuccess { return Array(replies[0]) }
        if changesData, replies.count > 1, merge != .by(.oneSucceeded), let error = refusalOfPart(where: isError) { return error }
        if !keyParts.isEmpty, rewrites.isEmpty, let values = replies.elements(takenFrom: keyParts) { return values }
        return merge.merged(clientReplies, places: keyPlaces, request: request)
    }

    /// The keys that each part is about.
    private var keyPlaces: [[Int]] {
        var places: [[Int]] = Array(repeating: [], count: keyParts.isEmpty ? 0 : partCount)
        for (key, part) in keyParts.enumerated() { places[part].append(key) }
        return places
    }

    /// The same with the server's names for keys.
    var serverReply: [UInt8] { rewrites.isEmpty || partCount > 1 ? reply : firstReply }
    var firstReply: [UInt8] { Array(replies[0]) }

    private var clientReplies: [[UInt8]] { replies.all.enumerated().map { $1.isEmpty ? $1 : rewrites[$0]?.applied(to: $1) ?? $1 } }

    /// Errors by which a server would have refused to queue a command. Any other is one of the results of a transaction.
    private static let refusals = ["-OOM ", "-NOPERM ", "-NOAUTH ", "-NOREPLICAS ", "-NOMASTER the master is cut off", "-MISCONF ", "-BUSY "]

    private var results: [UInt8] {
        let parts = 0..<replies.count
        func isRefused(_ part: Int) -> Bool { isError(part) && Self.refusals.contains { replies[part].starts(with: $0.utf8) } }
        if parts.contains(where: isRefused) { return refusalOfPart(where: isRefused) ?? ClusterReply.aborted }
        var list = Array("*\(parts.count)\r\n".utf8)
        list.reserveCapacity(list.count + replies.byteCount)
        for part in parts { list += replies[part] }
        return list
    }

    /// Returns the error for a write of which a part ran and another was refused; nil if all parts have the same fate.
    private func refusalOfPart(where isRefused: (Int) -> Bool) -> [UInt8]? {
        let parts = 0..<replies.count
        guard let refused = parts.first(where: isRefused), !parts.allSatisfy(isRefused) else { return nil }
        return Array(InsertedError.partlyRefused.description.utf8) + replies[refused].dropFirst()
    }

    static let tooLarge = Array("-ERR these keys are in several slots, and hold more than redis.cross_slot_memory allows to compare\r\n".utf8)
}
