import EventLoop
import RESP

/// The groups of commands whose replies one sentinel owes, oldest first.
final class SentinelExchanges {
    private struct Exchange {
        let replyCount: Int
        /// Runs for as long as the exchange lasts.
        let deadline: LoopTimer?
        let done: ([ReplyValue]?) -> Void
    }

    private var open: [Exchange] = []
    private var replies: [ReplyValue] = []

    func add(replyCount: Int, deadline: LoopTimer?, _ done: @escaping ([ReplyValue]?) -> Void) {
        open.append(Exchange(replyCount: replyCount, deadline: deadline, done: done))
    }

    func received(_ reply: ReplyValue) {
        guard let first = open.first else { return }
        replies.append(reply)
        if replies.count == first.replyCount { open.removeFirst().done(exchange(&replies, with: [])) }
    }

    func endAll() {
        replies = []
        for ended in exchange(&open, with: []) { ended.done(nil) }
    }
}
