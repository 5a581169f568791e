import Bytes
import Forwarding
import RESP
import Routing

/// Commands for several pools, among which keys are divided by their prefixes. A server may know its keys by other names.
extension ClusterSession {
    func submit(_ request: Span<UInt8>, _ name: Span<UInt8>, _ kind: CommandKind, to pools: KeyRoutes, _ route: CommandRoute, _ traits: CommandTraits)
    {
        switch route {
        case .firstArgument, .keys:
            guard let slot = slot(of: request, traits) else { return answer(ClusterReply.crossRoute) }
            send(request, name, slot: slot)
            if slot != ClusterMap.noSlot { mirror(request, name, kind, traits, split: nil, pools) }
        case .split(let merge):
            guard split(request, name, traits, .by(merge)) else { return }
            mirror(request, name, kind, traits, split: traits.keyStep, pools)
        case .refused where pools.pools.count == 1:
            guard !pools.hasHashTags else { return answer(ClusterReply.beyondHashTag) }
            sendToOneMaster(request)
            mirror(request, name, kind, traits, split: nil, pools)
        case .everyMaster:
            let place = expectGathered(changesData: kind != .read && !traits.isReadOnly)
            wait(WaitingRequest(place: place, slot: -1, request: [UInt8](request), target: .every(route)))
            mirrorScripts(request, name, pools)
        case .refused(let reply): answer(Array(UnsafeBufferPointer(start: reply.utf8Start, count: reply.utf8CodeUnitCount)))
        default:
            if ASCII.equalsIgnoringCase(name, "KEYS") || ASCII.equalsIgnoringCase(name, "RANDOMKEY") {
                list(request, pools, isRandom: ASCII.equalsIgnoringCase(name, "RANDOMKEY"))
            } else if ASCII.equalsIgnoringCase(name, "SCAN") {
                scan(request, pools)
            } else {
                sendToOneMaster(request)
                mirror(request, name, kind, traits, split: nil, pools)
            }
        }
    }

    func send(_ request: Span<UInt8>, _ name: Span<UInt8>, slot: Int) {
        guard slot != ClusterMap.noSlot else { return answer(ClusterReply.noRoute) }
        guard slot >= 0 else { return sendToOneMaster(request) }
        guard let pools = map.routes, pools.renamesKeys, let short = RoutedKeys.forServers(request, pools, commands) else {
            return send(request, slot: slot)
        }
        guard RoutedKeys.namesKeys(name) else { return send(short.span, slot: slot) }
        let place = expectGathered(.named(RoutedKeys.names(in: request, pools, commands)))
        wait(WaitingRequest(place: place, slot: slot, request: short, target: .owner))
    }

    /// Asks all pools for their keys.
    private func list(_ request: Span<UInt8>, _ pools: KeyRoutes, isRandom: Bool) {
        let arguments = RequestArguments.all(of: request)
        let listing = KeyListing(routes: pools, pools: pools.pools, pattern: isRandom ? nil : arguments.last, protocolVersion: protocolVersion)
        let place = expectGathered(partCount: pools.pools.count, isRandom ? .anyKey(listing) : .keyList(listing), changesData: false)
        // A pattern for the clients' names says little about the servers'.
        let sent = isRandom || !pools.renamesKeys ? [UInt8](request) : CommandWriter.encode("KEYS", "*")
        for (part, pool) in pools.pools.enumerated() {
            wait(WaitingRequest(place: place, part: part, slot: pool, request: sent, target: .owner))
        }
    }

    private func scan(_ request: Span<UInt8>, _ pools: KeyRoutes) {
        guard let scan = ClusterScan(request, masterCount: pools.pools.count) else { return sendToOneMaster(request) }
        var arguments = RequestArguments.all(of: scan.request.span)
        var pattern: [UInt8]?
        if let word = arguments.indices.dropFirst(2).first(where: { CommandWord.equals(arguments[$0], "MATCH") }), word + 1 < arguments.count {
            pattern = arguments[word + 1]
            if pools.renamesKeys { arguments.removeSubrange(word...(word + 1)) }
        }
        let sent = CommandWriter.encode(arguments)
        let pool = pools.pools[scan.master]
        let listing = KeyListing(routes: pools, pools: [pool], pattern: pattern)
        let place = expectGathered(.keyPage(listing, master: scan.master, of: pools.pools.count))
        wait(WaitingRequest(place: place, slot: pool, request: sent, target: .owner))
    }
}
