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
        if let link = pool.links.link(carrying: state, mayCallScripts: false, for: question), link.isReady {
            question.linkBecameReady(link)
        }
    }
}
