import Forwarding
import RESP

/// Finds out whether a user may run transactions on shared links, for a worker that sends none itself; see ``TransactionTrust``.
enum TransactionTrial {
    static func begin(as state: SessionState, at pool: UpstreamPool) {
        guard pool.links.allowOptionalLink(as: state.identity), pool.transactions.beginsTrial(as: state.identity) else { return }
        let question = ServerQuestion(OwnCommand.encode("MULTI") + OwnCommand.encode("EXEC"), count: 2) { answered in
            guard let (link, answer) = answered else { return }
            // The transaction may still be open.
            guard answer.elements != nil else { return link.discard() }
            pool.transactions.transactionRan(as: state.identity)
            pool.idle.takeBack(link)
        }
        question.ask(at: pool, as: state, mayCallScripts: false)
    }

    /// Finds out whether the user may put a job back where `pop` takes it. The push is only queued, in a transaction that never runs.
    static func tryPush(_ right: TransactionTrust.PushRight, undoing pop: [UInt8], as state: SessionState, at pool: UpstreamPool) {
        guard pool.links.allowOptionalLink(as: state.identity), let key = RequestArguments.all(of: pop.span).dropFirst().first else { return }
        pool.transactions.pushRights[right] = false
        let push = ServerQuestion(OwnCommand.encode(right.end.push, [key, []])) { answered in
            answered?.link.releaseAnswered()
            pool.transactions.pushRights[right] = answered.map { $0.answer.text == "QUEUED" }
        }
        let opening = ServerQuestion(OwnCommand.encode("MULTI")) { answered in
            guard let (link, answer) = answered else {
                pool.transactions.pushRights[right] = nil
                return
            }
            if answer.text == "OK" { push.ask(on: link) } else { link.discard() }
        }
        if !opening.ask(at: pool, as: state, mayCallScripts: false) { pool.transactions.pushRights[right] = nil }
    }
}
