import Bytes
import Forwarding
import RESP
import Routing

/// Commands with several keys.
extension ClusterSession {
    /// Sends one command for each slot, in place of the whole request or of one `part` of it.
    func split(_ request: Span<UInt8>, _ traits: CommandTraits, _ merge: ReplyMerge, for record: PendingRequest, part: Int = -1) {
        let arguments = RequestArguments.all(of: request)
        guard (arguments.count - 1) % traits.keyStep == 0 else {
            // A node of a cluster would complain about the slots first.
            guard map.hasClusters else { return wait(WaitingRequest(record, [UInt8](request), .oneMaster, part: part)) }
            return complete(record, LocalReply.wrongCount(String(decoding: arguments[0].map(ASCII.lowercased), as: UTF8.self)), part: part)
        }
        let pieces = CommandSplit(arguments, step: traits.keyStep) { [map] in map.slot(of: $0) }.parts
        guard pieces.allSatisfy({ $0.slot >= 0 }) else { return complete(record, ClusterReply.noRoute, part: part) }
        guard pieces.count > 1 else { return wait(WaitingRequest(record, [UInt8](request), slot: pieces[0].slot, part: part)) }
        var keyParts: [Int] = Array(repeating: 0, count: merge == .by(.values) ? (arguments.count - 1) / traits.keyStep : 0)
        for (index, piece) in pieces.enumerated() where !keyParts.isEmpty {
            for key in piece.keyPlaces { keyParts[key] = index }
        }
        let answer = GatheredAnswer(place: record.place, partCount: pieces.count, merge, keyParts: keyParts, changesData: !traits.isReadOnly)
        var first = 0
        if part < 0 { record.answer = answer } else { first = record.gather().divide(part, into: answer) }
        for (index, piece) in pieces.enumerated() { wait(WaitingRequest(record, piece.request, slot: piece.slot, part: first + index)) }
    }

    func readAcrossSlots(_ request: Span<UInt8>, for record: PendingRequest) {
        guard let read = crossSlotRead(request) else { return complete(record, ClusterReply.crossSlot) }
        record.answer = GatheredAnswer(place: record.place, partCount: read.parts.count, read.merge, changesData: false, bytesMax: crossSlotBytesMax)
        for (index, part) in read.parts.enumerated() { wait(WaitingRequest(record, part.request, slot: part.slot, part: index)) }
    }

    /// Sends a command for each key of one that a node has refused, because only some of them have moved. Returns false if it cannot be divided.
    func sendKeyByKey(_ refused: WaitingRequest, _ answer: GatheredAnswer) -> Bool {
        let arguments = RequestArguments.all(of: refused.request.span)
        guard arguments.count > 2, case (let name, let second) = (arguments[0], arguments[1]) else { return false }
        let (requests, pieces): ([[UInt8]], GatheredAnswer)
        if case (.split(let merge), let traits) = commands.route(of: name.span, second: second.span) {
            // An MSET of one slot is atomic: that is what hash tags are for.
            let isWholeAssignment = traits.keyStep > 1 && refused.part < 0
            guard !isWholeAssignment else { return false }
            requests = stride(from: 1, to: arguments.count, by: traits.keyStep).map {
                CommandWriter.encode([name] + arguments[$0...].prefix(traits.keyStep))
            }
            pieces = GatheredAnswer(place: answer.place, partCount: requests.count, .by(merge), changesData: !traits.isReadOnly)
        } else if let read = crossSlotRead(refused.request.span, isKeyByKey: true), read.merge != .refusal {
            requests = read.parts.map(\.request)
            pieces = GatheredAnswer(place: answer.place, partCount: requests.count, read.merge, changesData: false, bytesMax: crossSlotBytesMax)
        } else {
            return false
        }
        let first = answer.divide(max(0, refused.part), into: pieces)
        for (index, request) in requests.enumerated() {
            insert(WaitingRequest(refused.record, request, slot: refused.slot, part: first + index))
        }
        return true
    }

    func crossSlotRead(_ request: Span<UInt8>, isKeyByKey: Bool = false) -> CrossSlotRead? {
        let manner = CrossSlotRead.Manner(
            protocolVersion: protocolVersion, bytesMax: crossSlotBytesMax, isKeyByKey: isKeyByKey, writesShortScores: links.writesShortScores,
            slot: { [map] in map.slot(of: $0) })
        return CrossSlotRead(request, manner)
    }

    /// Sends one command for each slot, if nothing is in the way of any: the usual case, which copies nothing twice. Returns false if
    /// nothing was done.
    func splitAtOnce(_ request: Span<UInt8>, _ traits: CommandTraits, _ merge: ReplyMerge, _ options: SubmitOptions) -> Bool {
        var reader = ReplyReader()
        let step: Int = traits.keyStep
        guard options.areUsual, case .array(let count)? = reader.next(in: request), count > step,
            (count - 1) % step == 0, (count - 1) / step <= KeyGroups.keysMax
        else { return false }
        let keyCount: Int = (count - 1) / step
        return KeyGroups.withEmpty(capacity: keyCount) { split(request, &reader, keyCount: keyCount, traits, merge, options, into: &$0) }
    }

    /// - Parameter reader: stands before the command's name.
    private func split(
        _ request: Span<UInt8>, _ reader: inout ReplyReader, keyCount: Int, _ traits: CommandTraits, _ merge: ReplyMerge, _ options: SubmitOptions,
        into groups: inout KeyGroups
    ) -> Bool {
        let (map, step) = (map, traits.keyStep)
        let mayAskReplica = options.mayAskReplica
        let nameStart = reader.offset
        _ = reader.nextBulkString(in: request)
        let name = nameStart..<reader.offset
        // Usually nothing is in the way of any slot.
        let isClear =
            !hasFormerPlans && waiting.isEmpty && !isAloneInFlight && refusedSlots.isEmpty && unsettledUntil <= pending.head
            && movingSlots.isIdle && (mayAskReplica || !awaitsReplicaRead(of: -1))
        for _ in 0..<keyCount {
            let start = reader.offset
            guard let key = reader.nextBulkString(in: request) else { return false }
            for _ in 1..<max(1, step) { _ = reader.nextBulkString(in: request) }
            let slot = map.slot(of: request.extracting(key))
            guard slot != ShardMap.noSlot, !map.isMoving(slot), let node = server(of: slot, forKey: request.extracting(key), isRead: mayAskReplica),
                isClear || !mustWait(slot, for: node, isRead: mayAskReplica)
            else { return false }
            groups.add(start..<reader.offset, slot: slot, node: node)
        }
        for place in 0..<groups.serverCount where !links.canSend(to: groups.server(at: place).node) { return false }
        guard groups.partCount > 1 else { return sendAtOnce(request, slot: groups.part(0).slot, isVerbatim: true, options, map) }
        let keyParts: [Int] = groups.partCount < groups.keyCount && merge == .by(.values) ? groups.keyParts : []
        let record = expect(options)
        record.answer = GatheredAnswer(place: record.place, partCount: groups.partCount, merge, keyParts: keyParts, changesData: !traits.isReadOnly)
        for place in 0..<groups.serverCount {
            let (node, parts) = groups.server(at: place)
            lane(of: node).append(parts, of: groups, in: request, name: name, step: step, place: record.place, isRead: mayAskReplica)
        }
        return true
    }
}
