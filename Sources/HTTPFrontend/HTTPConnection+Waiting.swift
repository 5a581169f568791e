import Gateway
import Upstream

/// Waiting for a master.
extension HTTPConnection {
    func waitForMaster() { dispatcher.wait(for: .link, at: pool, self) }

    func stopWaiting() { if isHeld { dispatcher.stopWaiting(at: pool, self) } }

    func masterMayBeReachable() { pump() }

    func giveUpWaiting(now: Int) { if dispatcher.isOverdue(at: pool, now: now) { refuseHeld() } }

    /// Refuses everything that is waiting, because the hold time is over.
    private func refuseHeld() {
        stopWaiting()
        dropLink()
        for step in begunWork.backlog.takeAll() where socket != nil {
            switch step {
            case .respond(let answer, let framing): respond(answer, framing)
            case .run(let command) where command.isRerun:
                pool.counters.unknownOutcomes += 1
                respond(.outcomeUnknown, command.presentation)
            case .run(let command):
                pool.counters.refusedNoMaster += 1
                respond(.masterUnavailable, command.presentation)
            case .reply(let shown, let reply): respond(shown, reply: reply)
            case .refusedPart(let answer, let shown): respond(answer, shown)
            case .batch(let batch):
                while let part = batch.next {
                    batch.advance()
                    switch part {
                    case .command(let command):
                        pool.counters.refusedNoMaster += 1
                        respond(.masterUnavailable, command.presentation)
                    case .refused(let answer, let shown): respond(answer, shown)
                    }
                }
            case .transaction(let batch):
                pool.counters.refusedNoMaster += 1
                respond(.masterUnavailable, batch.answer.presentation)
            case .proceed, .upgrade, .subscription, .refuseAfterSubscription, .endWebSocket: begunWork.backlog.append(step)
            }
        }
        pump()
    }
}
