import EventLoop
import Forwarding
import RESP

/// Links that are returned to the pool, to be lent again.
extension UpstreamPool {
    /// Removes a link that has ended.
    func forget(_ link: UpstreamLink) {
        if links.removeValue(forKey: ObjectIdentifier(link)) != nil { census.addLinks(-1) }
    }

    /// Takes back a link with nothing in flight, and without state except for ``UpstreamLink/carried``.
    public func recycle(_ link: UpstreamLink) {
        guard link.isReady, !link.isSpent, link.generation == route?.generation else { return link.release() }
        // Reading may be paused because of its last client.
        link.resumeReading()
        if link.mayOweReplies { return recycleIfInStep(link) }
        guard settings.checksLinks, !census.isMonitored else { return keepIdle(link) }
        _ = LinkCheck(
            self, link, expecting: CleanLink(user: link.shownUser, state: link.carried),
            done: { [unowned self] in keepIdle($0) },
            failed: { [unowned self] link, differences in
                counters.linksUnclean += 1
                context.foundUncleanLink(differences, link.trail?.names ?? [])
                link.release()
            })
    }

    /// Takes the link back if its next reply answers its next request: a word that no client could know.
    private func recycleIfInStep(_ link: UpstreamLink) {
        link.mayOweReplies = false
        let word = String(UInt64.random(in: 0 ... .max))
        // A reply that was made up may never end.
        let deadline = LoopTimer(loop, milliseconds: settleTimeoutMilliseconds) { [weak link] in link?.discard() }
        let question = ServerQuestion(CommandWriter.encode("PING", word)) { [unowned self] answered in
            deadline.cancel()
            guard let (link, answer) = answered else { return }
            if answer.text == word { recycle(link) } else { link.discard() }
        }
        link.lend(to: question)
        question.linkBecameReady(link)
    }

    private func keepIdle(_ link: UpstreamLink) {
        guard link.isReady, !link.isSpent, link.generation == route?.generation else { return link.release() }
        // A user that may not name connections could not remove the name, and the next client would see it.
        guard link.carried.name.isEmpty || link.carried.identity == 0 else { return link.release() }
        // CLIENT LIST must not show a client that has left.
        link.show(nil)
        if !link.carried.name.isEmpty, let preparation = LinkPreparation(from: link.carried, to: link.carried.shared) {
            link.lend(to: idle, link.carried.shared, preparation)
        } else {
            link.lend(to: idle)
        }
        link.idleSince = loop.nowMilliseconds
        idle.add(link)
    }
}
