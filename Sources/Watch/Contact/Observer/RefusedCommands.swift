import RESP

/// The commands that a server refuses on one connection. Each refusal counts in the server's errors and its ACL LOG, so retries become rare.
struct RefusedCommands {
    private struct Refusal {
        let reply: ReplyValue
        let pauseMilliseconds: Int
        let retryAt: Int
    }

    private static let firstPauseMilliseconds = 1000
    private static let pauseMillisecondsMax = 300_000

    private var refusals: [String: Refusal] = [:]

    var isEmpty: Bool { refusals.isEmpty }

    /// Returns the error that stands in for the reply to `command`; nil if the command may be sent.
    func refusal(of command: String, now: Int) -> ReplyValue? { refusals[command].flatMap { now < $0.retryAt ? $0.reply : nil } }

    mutating func answered(_ command: String, with reply: ReplyValue, now: Int) {
        let pause = refusals[command].map { min(4 * $0.pauseMilliseconds, Self.pauseMillisecondsMax) } ?? Self.firstPauseMilliseconds
        refusals[command] = reply.isWithheld ? Refusal(reply: reply, pauseMilliseconds: pause, retryAt: now + pause) : nil
    }
}
