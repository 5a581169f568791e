import Forwarding

/// What a pool's master says to each ``LibraryGreeting``. It is asked once for all clients: no other client could use the link afterwards.
public final class GreetingReplies {
    public enum Answer: Equatable {
        case reply([UInt8])
        /// The master is being asked. Waiting clients are notified afterwards.
        case awaited
        /// The client must send the greeting itself, on a link of its own.
        case unshared
    }

    private struct Question: Hashable {
        let request: [UInt8]
        let identity: Int
    }

    private static let countMax = 256
    /// How long a reply holds, and how long the lack of one does, in milliseconds.
    private static let replyMilliseconds = 60_000
    private static let unsharedMilliseconds = 1000

    private unowned let pool: UpstreamPool
    private var answers: [Question: (answer: Answer, until: Int)] = [:]

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// - Parameter isForGroup: whether the client is behind routes, replicas or a cluster, where the proxy chooses its servers.
    public func answer(to greeting: LibraryGreeting, _ request: [UInt8], as identity: Int, isForGroup: Bool) -> Answer {
        let (question, now) = (Question(request: request, identity: identity), pool.loop.nowMilliseconds)
        if let known = answers[question], now < known.until { return known.answer }
        if answers.count >= Self.countMax { answers = answers.filter { now < $1.until } }
        guard answers.count < Self.countMax else { return .unshared }
        let asking = ServerQuestion(request, isOfClient: true) { [unowned self] answered in
            answered?.link.discard()
            let reply = answered.flatMap { greeting.reply(after: $0.answer, meetsReplicas: !isForGroup && !pool.greetings.isStandaloneMaster) }
            let until = pool.loop.nowMilliseconds + (reply == nil ? Self.unsharedMilliseconds : Self.replyMilliseconds)
            answers[question] = (reply.map(Answer.reply) ?? .unshared, until)
            pool.waiters.wakeLater()
        }
        guard let link = pool.links.link(carrying: SessionState(identity: identity), mayCallScripts: false, for: asking) else { return .awaited }
        answers[question] = (.awaited, .max)
        if link.isReady { asking.linkBecameReady(link) }
        return .awaited
    }

    func forget() { answers = answers.filter { $1.answer == .awaited } }
}
