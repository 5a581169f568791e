import Bytes
import Forwarding
import RESP
import Routing

/// Commands with several keys.
extension ClusterSession {
    /// Sends one command for each slot.
    func split(_ request: Span<UInt8>, _ traits: CommandTraits, _ merge: ReplyMerge) {
        if map.routes?.comparesReplies != true, splitAtOnce(request, traits, merge) { return }
        let arguments = RequestArguments.all(of: request)
        guard (arguments.count - 1) % traits.keyStep == 0 else {
            return answer(LocalReply.wrongCount(String(decoding: arguments[0].map(ASCII.lowercased), as: UTF8.self)))
        }
        let parts = CommandSplit(arguments, step: traits.keyStep) { [map] in map.slot(of: $0) }.parts
        guard parts.allSatisfy({ $0.slot >= 0 }) else { return answer(ClusterReply.noRoute) }
        guard parts.count > 1 else { return sendRewritten(request, slot: parts[0].slot) }
        let place = expectGathered(
            partCount: parts.count, merge, keyPlaces: merge == .by(.values) ? parts.map(\.keyPlaces) : [], changesData: !traits.isReadOnly)
        for (index, part) in parts.enumerated() { send(part.request, slot: part.slot, place: place, part: index) }
    }

    /// Sends a command for each key of one that a node has refused, because only some of them have moved. Returns false if it cannot be divided.
    func sendKeyByKey(_ refused: WaitingRequest, _ answer: GatheredAnswer) -> Bool {
        let arguments = RequestArguments.all(of: refused.request.span)
        guard arguments.count > 2, case (let name, let second) = (arguments[0], arguments[1]) else { return false }
        let (requests, pieces): ([[UInt8]], GatheredAnswer)
        if case (.split(let merge), let traits) = commands.route(of: name.span, second: second.span) {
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
            insert(WaitingRequest(place: answer.place, part: first + index, slot: refused.slot, request: request, target: .owner))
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
    private func splitAtOnce(_ request: Span<UInt8>, _ traits: CommandTraits, _ merge: ReplyMerge) -> Bool {
        KeyGroups.withEmpty { split(request, traits, merge, into: &$0) }
    }

    private func split(_ request: Span<UInt8>, _ traits: CommandTraits, _ merge: ReplyMerge, into groups: inout KeyGroups) -> Bool {
        var reader = ReplyReader()
        let (map, step) = (map, traits.keyStep)
        guard companion.isEmpty, map.routes?.renamesKeys != true, case .array(let count)? = reader.next(in: request), count > step,
            (count - 1) % step == 0, (count - 1) / step <= KeyGroups.keysMax
        else { return false }
        let nameStart = reader.offset
        _ = reader.nextBulkString(in: request)
        let name = nameStart..<reader.offset
        // Usually nothing is in the way of any slot.
        let isClear =
            waiting.isEmpty && !isAloneInFlight && refusedSlots.isEmpty && unsettledUntil <= head && (mayAskReplica || !awaitsReplicaRead(of: -1))
        for _ in 0..<(count - 1) / step {
            let start = reader.offset
            guard let key = reader.nextBulkString(in: request) else { return false }
            for _ in 1..<max(1, step) { _ = reader.nextBulkString(in: request) }
            let slot = map.slot(of: request.extracting(key))
            guard slot != ShardMap.noSlot, let node = mayAskReplica ? server(of: slot) : map.owner(of: slot), isClear || !mustWait(slot, for: node)
            else { return false }
            groups.add(start..<reader.offset, slot: slot, node: node)
        }
        for place in groups.serverPlaces where !links.canSend(to: groups.server(at: place).node) { return false }
        guard groups.partCount > 1 else {
            send(request, slot: groups.part(0).slot)
            return true
        }
        var keyPlaces: [[Int]] = []
        if groups.partCount < groups.keyCount, merge == .by(.values) {
            for index in 0..<groups.partCount { keyPlaces.append(Array(groups.part(index).keys)) }
        }
        let answer = expectGathered(partCount: groups.partCount, merge, keyPlaces: keyPlaces, changesData: !traits.isReadOnly)
        for place in groups.serverPlaces {
            let (node, parts) = groups.server(at: place)
            lane(of: node).append(parts, of: groups, in: request, name: name, step: step, place: answer, isRead: mayAskReplica)
        }
        return true
    }
}
