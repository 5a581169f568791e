import Routing

/// Commands that other pools get as well, whose answers nobody sees.
extension ClusterSession {
    /// Whether the mirrors may get more once the answers are in.
    public var hasCopies: Bool { !copies.isEmpty }

    /// Keeps a copy of what has just been submitted until it has its answer.
    func keepForMirrors(_ requests: Span<UInt8>, isTransaction: Bool) {
        let place = nextPlace - 1
        // What is answered already was refused.
        guard let routes = map.routes, routes.hasMirrors, place >= head,
            let copy = MirrorCopy(
                requests, isTransaction: isTransaction, routes, commands, sender, protocolVersion: protocolVersion, draw: dice.draw())
        else { return }
        if gathered[place] == nil { gathered[place] = GatheredAnswer(place: place) }
        if copy.mayBlock { hasBlockingCopies = true }
        copies.append((place, copy))
    }

    /// Holds the answer to a blocking command back for a moment. The server answers it together with the write that has woken it, whose copy
    /// must reach the mirrors first.
    func holdIfWoken(_ answer: GatheredAnswer) {
        guard answer.delayMilliseconds == 0, copies.all.contains(where: { $0.place == answer.place && $0.copy.mayBlock }) else { return }
        answer.delayMilliseconds = 1
        delayedCount += 1
    }

    /// Whether the next answer is held back so.
    public var holdsWokenAnswer: Bool { delayedCount > 0 && copies.first.map { $0.copy.mayBlock && gathered[$0.place]?.isComplete == true } == true }

    /// Sends what has run of the request whose answer is passed on now. So the mirrors get the client's commands in its order.
    func sendCopies(at place: Int, after answer: GatheredAnswer) {
        while let (copied, copy) = copies.first, copied <= place {
            copies.dropFirst()
            let name = copy.comparedName
            for delivery in copy.deliveries(after: answer.reply) where copied == place {
                let comparison = delivery.mirror.comparesReplies && !name.isEmpty ? links.comparison(of: name.span, at: delivery.mirror.pool) : nil
                comparison?.isAcrossProtocols = protocolVersion == 3
                comparison?.answered(answer.serverReply)
                links.mirror(Array(delivery.requests.joined()), count: delivery.requests.count, of: copy.sender, to: delivery.mirror.pool, comparison)
            }
        }
    }
}
