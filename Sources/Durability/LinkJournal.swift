import Bytes
import Forwarding
import RESP

/// Stands between a link's owner and its socket with `writes.confirm: replicas`. Every request to a master passes one, so the promise holds
/// whoever has chosen the link. Without that setting, a link has one while its master is cut off, only to hold and refuse writes.
///
///     owner ──▶ pending ──a replica is in step──▶ marker · requests · marker ──▶ master
///     owner ◀── held ◀──a round has confirmed them── replies, without those to markers ◀──┘
///
/// When the link ends, its marker tells which batches the next master has. Their replies are passed on. Those that it lacks count as never
/// sent, so the owner sends them again. Replies that could show markers pass a ``MarkerFilter``.
public struct LinkJournal: ~Copyable {
    /// What holds at the moment of a call.
    public struct Conditions {
        /// Monotonic milliseconds, and those since 1970.
        public var now = 0, wallMilliseconds = 0
        /// Whether writes may be sent: a replica is in step, or none is needed.
        public var mayWrite = true
        /// What they get if they may not.
        public var refusal = WriteRefusal.noReplica
        /// How long they wait for that, in milliseconds.
        public var holdMilliseconds = 0
        /// The hold counts from here for all writes, if that is earlier than their own wait.
        public var lacksReplicasSince: Int?
        /// Returns whether to drop the write that begins that many bytes before the end, as nobody awaits it. Nil unless writes have waited for long.
        public var dropsWrite: ((_ bytesLeft: Int, _ mayBlock: Bool) -> Bool)?
        /// Returns whether the caller of the request that begins there has given up. It changes nothing.
        public var hasGivenUp: ((_ bytesLeft: Int) -> Bool)?
        /// Returns the marker to make now; nil if there can be none.
        public var marker: (_ database: Int) -> Marker? = { _ in nil }
        /// The tag of the master's markers.
        public var markerTag = ""

        public init() {}
    }

    private struct Entry {
        enum Role: Equatable {
            case requests
            /// With the number of its batch's first marker.
            case marker(Int, isSilent: Bool)
            case creation
            /// For the ``MarkerIndex``. A link works without it.
            case listing
            /// One of the ``KeyspaceScripts`` before the request that it answers, or their trial.
            case keyspaceScript, keyspaceTrial
            /// A command of the proxy stands in for a request, whose client gets a ``WriteRefusal``.
            case refusal(WriteRefusal, isExec: Bool)
            /// All the rest, whose replies cannot be counted.
            case uncounted
        }

        /// How markers are kept out of a reply. Such a request has an entry to itself.
        enum Hiding { case none, byFilter, byScript }

        var role = Role.requests
        var hiding = Hiding.none
        /// The database that its only request selects.
        var database: Int?
        var repliesLeft = 0
        /// Bytes that the owner has given for it, and that the socket has got.
        var ownerBytes = 0, sentBytes = 0
        var isHeld = false
        /// Whether one of its errors may be made up by a script that has written.
        var hasScripts = false
        /// Whether it is a marker that tries the script for the link's current user.
        var triesScript = false
        /// The number of the marker before it; nil if it has none, or that has failed.
        var mark: Int?
        /// Where its replies end among the held ones, so far.
        var repliesEnd = 0
    }

    private let confirms: Bool
    private let holdsReads: Bool
    private var sorter: RequestSorter
    private var marker = LinkMarker()
    private var database: SelectedDatabase
    private var filter: MarkerFilter
    private let scripts: KeyspaceScripts
    private var trial = ScriptTrial()
    private var pending = ByteBuffer()
    /// From the oldest one with a reply that was not passed on.
    private var entries = FirstInFirstOut<Entry>()
    /// How many of them have all their replies.
    private var answeredCount = 0
    private var framer: ReplyFramer
    private var held = HeldReplies()
    /// The beginning of the current reply, if the owner does not get it or it may be a refusal.
    private var beginning: [UInt8] = []
    private var isPush = false
    /// The number of the marker that began the batch which is being sent; nil between batches.
    private var openMark: Int?
    /// The request that is being dropped: whether it is an EXEC, and its bytes so far.
    private var refused: (isExec: Bool, byteCount: Int)?
    /// Since when the next request has waited for a replica.
    private var waitingSince: Int?
    /// Whether writes could be sent at the last attempt.
    private var couldWrite = true
    /// Whether the next request waits for anything but its own bytes.
    public private(set) var isBlocked = false
    /// Whether a request in flight may take long.
    private var mayBeSlow = false
    /// Why the link must be given up; nil while it need not.
    public private(set) var failure: String?
    /// The error for the last marker that could not be made, until somebody takes it.
    public var markerRefusal: String?
    /// How many writes have got ``WriteRefusal/cutOff``, until somebody takes the count.
    public var cutOffCount = 0

    /// - Parameter filteredBytesMax: a larger reply keeps its markers.
    public init(
        _ kinds: CommandKinds, confirms: Bool = true, holdsReads: Bool, database: Int = 0, nestingDepthMax: Int = 128,
        version: ServerVersion? = nil, filteredBytesMax: Int = .max
    ) {
        self.confirms = confirms
        self.holdsReads = holdsReads
        self.database = SelectedDatabase(database)
        sorter = RequestSorter(kinds)
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
        filter = MarkerFilter(bytesMax: filteredBytesMax)
        scripts = KeyspaceScripts(version)
    }

    /// Not before the owner has read all released replies. It may send while it reads them, and those replies answer nothing that it sends then.
    public var isIdle: Bool { entries.isEmpty && pending.isEmpty && held.count == 0 && framer.isBetweenReplies && sorter.mayInsert }
    public var isUncountable: Bool { sorter.isUncountable }
    public var pendingBytes: Int { pending.count }
    public var heldBytes: Int { held.count }
    /// Since when the oldest reply has waited for a round, in monotonic milliseconds; nil if none does.
    public var heldSince: Int? { held.since }
    /// Whether a round, or a replica, is waited for. A new marker needs its round even if the request that it was made for no longer does.
    public var isWaiting: Bool { isBlocked || held.since != nil || marker.awaitsRound }

    /// Whether more replies will come in a moment.
    public var expectsReplies: Bool { !mayBeSlow && !isBlocked && (entries.count > answeredCount || !pending.isEmpty) }

    /// Holds at the end of each event. Only a build with assertions evaluates any of it.
    @inline(__always) private func assertInvariants() {
        assert((0...entries.count).contains(answeredCount), "More entries are answered than there are")
        assert(answeredCount == 0 || entries[answeredCount - 1].repliesLeft == 0, "An entry counts as answered before its last reply")
        assert(answeredCount == entries.count || entries[answeredCount].repliesLeft > 0, "An entry would take the reply of the next one")
        assert(!isBlocked || !pending.isEmpty, "The link is blocked without a request that waits")
        assert(refused == nil || sorter.isMidRequest, "A refused request has ended without its stand-in")
        assert(openMark == nil || !sorter.mayInsert, "A batch has ended without its second marker")
    }

    // MARK: Requests

    public mutating func submit(_ bytes: UnsafeRawBufferPointer) { pending.append(bytes) }

    /// Appends what may be sent now to `output`.
    public mutating func send(to output: inout ByteBuffer, _ conditions: Conditions) {
        marker.timePassed(now: conditions.now)
        // The wait for a marker begins only when a replica is back.
        if !exchange(&couldWrite, with: conditions.mayWrite), couldWrite { waitingSince = nil }
        var all = pending.takeAll()
        let byteCount = all.withUnsafeBytes { send($0, to: &output, conditions) }
        if !isBlocked { waitingSince = nil }
        if sorter.mayInsert { endBatch(to: &output, conditions) }
        all.consume(byteCount)
        pending = all
        assertInvariants()
    }

    /// Appends the first requests of `bytes` to `output`, up to one that must wait. Returns how many bytes they have.
    private mutating func send(_ bytes: UnsafeRawBufferPointer, to output: inout ByteBuffer, _ conditions: Conditions) -> Int {
        var start = 0
        // Whether a request of this call has a reply that waits. Those after it share its entry.
        var isHolding = false
        isBlocked = false
        let span = bytes.bindMemory(to: UInt8.self).span
        while start < bytes.count, let piece = sorter.peek(span.extracting(start..<span.count)) {
            let rest = span.extracting(start..<span.count)
            if piece.isFirst, !begin(piece, rest, isHolding: &isHolding, to: &output, conditions) {
                isBlocked = true
                break
            }
            sorter.take(piece, of: rest)
            if let (isExec, byteCount) = refused {
                refused = (isExec, byteCount + piece.byteCount)
                if !sorter.isMidRequest { sendStandIn(for: conditions.refusal, to: &output) }
            } else if let command = piece.keyspaceCommand, entries.last?.hiding == .byScript {
                let script = scripts.request(for: command, tag: conditions.markerTag)
                output.append(script)
                entries.last?.ownerBytes = piece.byteCount
                entries.last?.sentBytes = script.count
            } else {
                // What was decided for a plain write holds for those right behind it.
                let leadsRun = piece.kind == .plain && piece.writes && piece.isFirst && sorter.mayInsert && openMark != nil && conditions.mayWrite
                let takesRun: Bool = leadsRun && conditions.dropsWrite == nil
                let run = takesRun ? sorter.plainWrites(in: rest.extracting(piece.byteCount..<rest.count)) : (count: 0, byteCount: 0)
                let byteCount = piece.byteCount + run.byteCount
                output.append(UnsafeRawBufferPointer(rebasing: bytes[start..<(start + byteCount)]))
                entries.updateLast {
                    $0.repliesLeft += run.count
                    $0.ownerBytes += byteCount
                    $0.sentBytes += byteCount
                }
                start += run.byteCount
            }
            start += piece.byteCount
        }
        return start
    }

    /// Notes the request that `rest` begins with. Returns false if it must wait.
    private mutating func begin(
        _ piece: RequestSorter.Piece, _ rest: Span<UInt8>, isHolding: inout Bool, to output: inout ByteBuffer, _ conditions: Conditions
    ) -> Bool {
        if trial.isAwaited, sorter.isInTransaction, piece.keyspaceCommand?.needsScript == true { return false }
        let isExec = sorter.isInTransaction && piece.kind == .exec
        let opens = !sorter.isInTransaction && piece.kind == .multi && !sorter.isReadOnlyTransaction(rest)
        let writes = isExec ? sorter.queued.writes : piece.writes || opens
        let waits = writes || holdsReads && (isExec ? sorter.queued.readsData : piece.readsData)
        if writes, !opens, !sorter.isInTransaction || isExec,
            conditions.dropsWrite?(rest.count, piece.kind.blocks(rest.extracting(first: piece.byteCount))) == true
        {
            refused = (isExec, 0)
            return true
        }
        // An EXEC that is still to come waits by itself, and one whose caller has given up is refused.
        let isEarly = opens && !conditions.mayWrite && (!sorter.isWholeTransaction(rest) || conditions.hasGivenUp?(rest.count) == true)
        if waits, !isEarly, !sorter.isInTransaction || isExec, !isAdmitted(writes: writes, to: &output, conditions) {
            guard let waitingSince else { return false }
            let since = conditions.mayWrite ? waitingSince : min(waitingSince, conditions.lacksReplicasSince ?? .max)
            guard conditions.now - since >= conditions.holdMilliseconds else { return false }
            // The commands after a refused MULTI would run on their own. Its EXEC is refused.
            if !opens {
                refused = (isExec, 0)
                cutOffCount += conditions.refusal == .cutOff ? 1 : 0
                return true
            }
        }
        guard confirms else {
            note(piece, isHeld: false, hiding: .none)
            return true
        }
        let keepsMarker = piece.kind == .select && sorter.mayInsert && marker.databaseChanges(inBatch: openMark != nil)
        if sorter.mayInsert, !piece.kind.leavesLinkClean, !piece.writes, !keepsMarker {
            endBatch(to: &output, conditions)
            isHolding = false
        }
        if piece.kind.changesSession, !keepsMarker { marker.lost() }
        if piece.kind.changesSession, piece.kind != .select { forgetScriptTrial() }
        if writes, conditions.mayWrite, openMark == nil, sorter.mayInsert, marker.mayBeginBatch { beginBatch(to: &output, conditions) }
        // Without a replica, only MULTI and what it queues get here.
        isHolding = isHolding || waits && conditions.mayWrite
        // The next write that waits has its own time for that.
        if writes, conditions.mayWrite { waitingSince = nil }
        let mayShowMarkers = piece.keyspaceCommand != nil || piece.kind == .multi || isExec
        note(piece, isHeld: isHolding, hiding: mayShowMarkers ? prepareHiding(piece, rest, to: &output, conditions) : .none)
        return true
    }

    /// Sends what must go before a ``KeyspaceCommand``, MULTI or EXEC.
    private mutating func prepareHiding(
        _ piece: RequestSorter.Piece, _ rest: Span<UInt8>, to output: inout ByteBuffer, _ conditions: Conditions
    ) -> Entry.Hiding {
        guard !sorter.isUncountable else { return .none }
        guard let command = piece.keyspaceCommand else {
            if piece.kind == .exec { return filter.expectTransaction() ? .byFilter : .none }
            if !sorter.isInTransaction { filter.transactionBegins() }
            if sorter.mayInsert, trial.begins(before: rest, now: conditions.now) { insert(scripts.trial, as: .keyspaceTrial, to: &output) }
            return .none
        }
        if sorter.isInTransaction {
            if command.needsScript { return trial.hasPassed && piece.isWhole ? .byScript : .none }
            filter.queue(command, at: sorter.queuedCount)
            return .none
        }
        if command.needsScript {
            guard sorter.mayInsert else { return .none }
            insert(scripts.request(for: command, tag: conditions.markerTag), as: .keyspaceScript, to: &output)
        }
        filter.expect(command)
        return .byFilter
    }

    /// Sends requests whose replies the owner does not get.
    private mutating func insert(_ requests: [UInt8], as role: Entry.Role, replyCount: Int = 1, to output: inout ByteBuffer) {
        output.append(requests)
        entries.append(Entry(role: role, repliesLeft: replyCount, sentBytes: requests.count))
    }

    private mutating func listMarker(to output: inout ByteBuffer, _ conditions: Conditions) {
        let requests = marker.list(now: conditions.now, wallMilliseconds: conditions.wallMilliseconds)
        insert(requests, as: .listing, replyCount: MarkerIndex.listingReplyCount, to: &output)
    }

    /// Returns whether a request that must be confirmed can be sent now. The first write makes the marker.
    private mutating func isAdmitted(writes: Bool, to output: inout ByteBuffer, _ conditions: Conditions) -> Bool {
        if conditions.mayWrite {
            guard confirms, writes, sorter.mayInsert, openMark == nil else { return true }
            switch marker.state {
            case .ready where !marker.mayBeginBatch: return false
            case .ready, .refused: return true
            // Until then the database is not certain, and earlier batches need the former key.
            case .missing where !entries.isEmpty: return false
            case .missing:
                guard let next = conditions.marker(database.number) else { return true }
                let request = marker.make(next, now: conditions.now, wallMilliseconds: conditions.wallMilliseconds)
                listMarker(to: &output, conditions)
                insert(request, as: .creation, to: &output)
            case .beingMade, .unconfirmed, .postponed: break
            }
        }
        waitingSince = waitingSince ?? conditions.now
        return false
    }

    private mutating func sendStandIn(for refusal: WriteRefusal, to output: inout ByteBuffer) {
        guard let (isExec, byteCount) = refused.take() else { return }
        guard !sorter.isUncountable else {
            // Its reply cannot be found among the others, so the server must give the error. No earlier byte counts as unsent from now on.
            let standIn = isExec ? OwnCommand.encode("EXEC", "REFUSED") : refusal.script
            output.append(standIn)
            entries.last?.sentBytes += standIn.count
            entries.last?.ownerBytes = 0
            return
        }
        let standIn = OwnCommand.encode(isExec ? "DISCARD" : "PING")
        output.append(standIn)
        entries.append(Entry(role: .refusal(refusal, isExec: isExec), repliesLeft: 1, ownerBytes: byteCount, sentBytes: standIn.count))
    }

    private mutating func note(_ piece: RequestSorter.Piece, isHeld: Bool, hiding: Entry.Hiding) {
        let role: Entry.Role = sorter.isUncountable || piece.kind.hidesReplies ? .uncounted : .requests
        let last = entries.count > answeredCount ? entries.last : nil
        mayBeSlow = mayBeSlow && !entries.isEmpty || !(piece.kind == .plain || piece.kind == .read || piece.kind == .multi || piece.kind == .exec)
        let selected = role == .requests ? database.sent(piece, isInTransaction: sorter.isInTransaction) : nil
        let standsAlone = hiding != .none || selected != nil || last?.hiding != Entry.Hiding.none || last?.database != nil
        if standsAlone || last?.role != role || role == .requests && (last?.isHeld != isHeld || last?.mark != openMark) {
            entries.append(Entry(role: role, hiding: hiding, database: selected, mark: role == .requests ? openMark : nil))
        }
        entries.updateLast {
            $0.repliesLeft += 1
            if isHeld { $0.isHeld = true }
        }
        if !piece.kind.isAnsweredByServer { entries.last?.hasScripts = true }
    }

    private mutating func beginBatch(to output: inout ByteBuffer, _ conditions: Conditions) {
        // Behind other requests, the server could read the three commands apart, and refuse the one that turns replies on again.
        let isSilent = marker.maySilence && entries.count == answeredCount
        openMark = marker.number + 1
        appendMarker(isSilent: isSilent, to: &output, conditions)
    }

    private mutating func endBatch(to output: inout ByteBuffer, _ conditions: Conditions) {
        guard openMark != nil else { return }
        appendMarker(isSilent: false, to: &output, conditions)
        openMark = nil
        if marker.isListingDue(now: conditions.now) { listMarker(to: &output, conditions) }
    }

    private mutating func appendMarker(isSilent: Bool, to output: inout ByteBuffer, _ conditions: Conditions) {
        let before = output.count
        marker.append(to: &output, isSilent: isSilent, wallMilliseconds: conditions.wallMilliseconds)
        entries.append(Entry(role: .marker(openMark ?? 0, isSilent: isSilent), repliesLeft: 1, sentBytes: output.count - before))
        entries.last?.triesScript = marker.isScripted && marker.mayScript == nil
    }

    /// The next user may have other rights.
    private mutating func forgetScriptTrial() {
        marker.mayScript = nil
        trial.userChanged()
        for index in 0..<entries.count { entries[index].triesScript = false }
    }

    /// Returns the last bytes for a link that is being closed: what it has accepted.
    public func farewell(mayWrite: Bool) -> [UInt8] { mayWrite && refused == nil ? pending.withSpan { [UInt8]($0) } : [] }

    // MARK: Replies

    /// Reads what the server has sent.
    ///
    /// - Parameter ticket: asks for a round that begins after this call, and returns its number.
    public mutating func received(_ bytes: UnsafeRawBufferPointer, now: Int, ticket: () -> Int) {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while start < bytes.count, failure == nil {
            // Messages, and what a script has made up, are the owner's matter.
            var entry = answeredCount < entries.count ? entries[answeredCount] : Entry()
            if entry.role == .uncounted, framer.isBetweenReplies {
                if entry.isHeld { held.hold(for: ticket(), mark: 0, now: now) }
                return held.append(UnsafeRawBufferPointer(rebasing: bytes[start...]))
            }
            if framer.isBetweenReplies { isPush = span[start] == UInt8(ascii: ">") || entry.repliesLeft == 0 }
            if isPush { entry = Entry() }
            let isFirst = framer.isBetweenReplies
            var (end, isEnd) = (bytes.count, false)
            switch framer.advance(span, from: start) {
            case .malformed(let error): failure = "unreadable reply: \(error.kind)"
            case .reply(_, let replyEnd): (end, isEnd) = (replyEnd, true)
            case .incomplete: break
            }
            let part = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
            if entry.role == .requests {
                let isHarmless = isFirst && isEnd && Self.showsNoEffect(span.extracting(start..<end), mayBeOfScript: entry.hasScripts)
                if entry.isHeld, !isHarmless { held.hold(for: ticket(), mark: entry.mark ?? 0, now: now) }
                // The entry's next replies wait for the same round.
                let runEnd = isEnd && !isHarmless ? Self.endOfReplies(in: span, from: end, of: &entry) : end
                if entry.hiding == .byFilter { filter.received(part, isEnd: isEnd, into: &held) } else { held.append(part) }
                if entry.database != nil, beginning.count < 2 { beginning += part.prefix(2) }
                if runEnd > end { held.append(UnsafeRawBufferPointer(rebasing: bytes[end..<runEnd])) }
                end = runEnd
            } else if case .keyspaceScript = entry.role {
                filter.receivedFromScript(part)
            } else if beginning.count < 256 {
                beginning += part.prefix(256)
            }
            if isEnd, !isPush { replyEnded(entry, now: now, ticket) }
            start = end
        }
        assertInvariants()
    }

    /// Counts off the whole replies from `start` on that `entry` awaits after the current one. Returns where they end.
    private static func endOfReplies(in bytes: Span<UInt8>, from start: Int, of entry: inout Entry) -> Int {
        var end = start
        while entry.repliesLeft > 1, end < bytes.count, bytes[end] != UInt8(ascii: ">"), let next = ReplyFramer.wholeReply(bytes, from: end) {
            entry.repliesLeft &-= 1
            end = next
        }
        return end
    }

    /// Returns whether the server's own reply says that nothing has run.
    ///
    /// A script can make up any reply. But if it makes up a node's refusal, no write is acknowledged by that.
    private static func showsNoEffect(_ reply: Span<UInt8>, mayBeOfScript: Bool) -> Bool {
        if mayBeOfScript { return reply[0] == UInt8(ascii: "-") && NotMasterReply.isOfClusterNode(toScript: reply, isReplica: false) }
        return reply[0] == UInt8(ascii: "-")
            ? NotMasterReply.isOfClusterNode(reply) || NotMasterReply.isUnblocking(reply) : reply.begins(with: "+QUEUED\r\n")
    }

    private mutating func replyEnded(_ entry: Entry, now: Int, _ ticket: () -> Int) {
        var entry = entry
        entry.repliesLeft -= 1
        let isError = beginning.first == UInt8(ascii: "-")
        if let selected = entry.database { database.answered(beginning, selecting: selected) }
        if entry.triesScript {
            marker.mayScript = !isError
            if isError { marker.lost() }
        }
        switch entry.role {
        case .requests, .uncounted, .listing, .keyspaceScript: break
        case .keyspaceTrial: trial.answered(isError: isError)
        case .refusal(let refusal, let isExec): refusal.reply(toExec: isExec).withUnsafeBytes { held.append($0) }
        case .creation where isError:
            marker.refused(isByNoMaster: NotMasterReply.isReadOnly(beginning.span) || beginning.starts(with: "-MOVED ".utf8), now: now)
            markerRefusal = errorText
        case .creation: marker.made(awaiting: ticket())
        // Replies were not turned off, so the other two commands have theirs.
        case .marker(let mark, isSilent: true) where isError:
            (entry.role, entry.repliesLeft, marker.maySilence) = (.marker(mark, isSilent: false), 2, false)
        // After a failover the next master's key tells the truth. If only its slot has left, asking for it is refused too.
        case .marker where beginning.starts(with: "-MOVED ".utf8): marker.lost()
        // A replica runs no write after the marker either.
        case .marker(let mark, _) where isError && !NotMasterReply.isReadOnly(beginning.span) || beginning.starts(with: ":0".utf8):
            if isError, !entry.triesScript { markerRefusal = errorText }
            if isError, marker.isScripted { marker.mayScript = false }
            markerFailed(mark, now: now)
        case .marker: break
        }
        if !beginning.isEmpty { beginning.removeAll(keepingCapacity: true) }
        entry.repliesEnd = held.end
        entries[answeredCount] = entry
        if entry.repliesLeft == 0 { answeredCount += 1 }
    }

    private var errorText: String { String(decoding: beginning.dropFirst().prefix { $0 != ASCII.carriageReturn }, as: UTF8.self) }

    /// Notes that the key says nothing about the batches from `mark` on.
    private mutating func markerFailed(_ mark: Int, now: Int) {
        marker.failed(now: now)
        for index in 0..<entries.count where entries[index].mark ?? 0 >= mark { entries[index].mark = nil }
    }

    /// Notes that the replicas have all that was answered before the round `ticket` was asked for.
    public mutating func confirmed(_ ticket: Int) { marker.confirmed(ticket, mark: held.confirmed(ticket)) }

    /// Removes the replies that the owner may get now. Call ``forgetReleased()`` once it has read them: it may end the link halfway.
    public mutating func takeReleased() -> ByteBuffer { held.takeReleased() }

    public mutating func forgetReleased() {
        while answeredCount > 0, entries[0].repliesEnd <= held.released {
            entries.dropFirst()
            answeredCount -= 1
        }
        assertInvariants()
    }

    // MARK: The end

    /// Returns how many of the owner's last bytes have not reached the server, if the socket holds `socketBytes`.
    public func unsentBytes(socketBytes: Int) -> Int {
        // What was dropped of a refused request must not keep the owner from giving the rest.
        var (unsent, left, index) = (pending.count + (socketBytes > 0 ? refused?.byteCount ?? 0 : 0), socketBytes, entries.count)
        while left > 0, index > 0 {
            index -= 1
            let entry = entries[index]
            unsent += left >= entry.sentBytes ? entry.ownerBytes : min(left, entry.ownerBytes)
            left -= min(left, entry.sentBytes)
        }
        return unsent + left
    }

    /// The marker to ask for once the link has ended; nil if it could tell nothing.
    public var decisiveMarker: Marker? { entries.all.contains { $0.mark != nil } ? marker.marker : nil }

    /// Judges what was in flight when the link ended. Returns the replies that still count; ``unsentBytes(socketBytes:)`` is no longer valid.
    ///
    /// - Parameters:
    ///   - time: when the marker expires at the next master; nil if that is not known.
    ///   - unsentBytes: gets how many of the owner's last bytes have had no effect.
    public mutating func settle(time: Int?, socketBytes: Int, unsentBytes: inout Int) -> ByteBuffer {
        unsentBytes = self.unsentBytes(socketBytes: socketBytes)
        guard let reached = time.flatMap(marker.reached) else { return ByteBuffer() }
        let all = Array(entries.all)
        if let undone = all.firstIndex(where: { $0.mark ?? 0 > reached }) {
            unsentBytes = max(unsentBytes, all[undone...].reduce(self.unsentBytes(socketBytes: 0)) { $0 + $1.ownerBytes })
        }
        let ran = all.lastIndex { $0.mark.map { $0 < reached } == true }.map { $0 + 1 } ?? 0
        let doubted = all[ran...].firstIndex { $0.isHeld || $0.mark != nil } ?? all.count
        return held.take(upTo: all[..<doubted].map(\.repliesEnd).max() ?? 0)
    }
}
