import Bytes
import Forwarding
import Gateway
import HTTP1
import Observability
import Upstream

/// Counts, times and logs the HTTP requests of one loop, and keeps their clients within their rates.
package final class RequestMeter {
    /// Bytes of a command that are read for its name and key.
    private static let shownBytes = 96

    private let context: LoopContext
    package let latencies = DurationHistogram()
    /// One request at a time is timed: the key of its client, 0 for none, and when it was read.
    private var timed: (owner: UInt64, since: Int) = (0, 0)
    /// The requests that are unanswered, if requests are logged, by the key of their client: the words to log, when each was read, and
    /// the address that a proxy has named.
    private var logged: [UInt64: [(words: [String], since: Int, forwarded: String?)]] = [:]

    init(_ context: LoopContext) { self.context = context }

    @inline(__always) func beginTiming(_ owner: RequestLedger.Owner) { if timed.owner == 0 { timed = (owner.key, context.loop.turnStamp) } }
    func stopTiming(_ owner: RequestLedger.Owner) { if timed.owner == owner.key { timed.owner = 0 } }

    func forget(_ owner: RequestLedger.Owner) {
        stopTiming(owner)
        if !logged.isEmpty { logged[owner.key] = nil }
    }

    /// Notes the user of the request just read, unless it was refused: a wrong name may be a password.
    func noteUser(_ step: HTTPIntake.Step, _ memo: inout FieldMemo, of owner: RequestLedger.Owner) {
        let user = memo.user.take()
        memo.wantsUser = false
        switch step {
        case .plan(.run), .plan(.batch), .plan(.upgrade), .bodyBegins:
            context.accounts.note(gatewayUser: String(decoding: user ?? [], as: UTF8.self), of: owner)
        default: break
        }
    }

    /// Returns the next step of a client whose rate is limited or whose requests are logged: a refusal if it has sent too many commands.
    func watched(_ step: HTTPIntake.Step, _ command: borrowing GatewayCommand, of client: HTTPConnection, by sender: FieldMemo.Sender)
        -> HTTPIntake.Step
    {
        var (words, charged): ([String], (count: Int, framing: ResponseFraming)?) = (["-"], nil)
        switch step {
        case .plan(.run), .plan(.reply):
            if context.accessLog != nil { words = context.shownWords(of: Array(command.arguments.prefix(Self.shownBytes)).span) }
            charged = (1, command.presentation.framing)
        case .plan(.batch(let batch)):
            (words, charged) = ([batch.answer.isTransaction ? "transaction" : "batch"], (batch.commandCount, batch.answer.presentation.framing))
        case .plan(.upgrade): words = ["WebSocket"]
        case .plan(.health): words = ["health"]
        case .plan(.respond): break
        case .large: words = ["large request"]
        case .needInput, .bodyBegins, .elsewhere: return step
        }
        let refusal = charged.flatMap { self.refusal(of: $0.count, by: client.owner, sender.address, login: sender.login) }
        if context.accessLog != nil {
            logged[client.owner.key, default: []].append((refusal == nil ? words : ["-"], context.loop.turnStamp, sender.forwardedText))
        }
        guard let refusal, let charged else { return step }
        return .plan(.respond(refusal, charged.framing))
    }

    /// Returns nil if the client may send `count` commands now, and counts them then.
    ///
    /// - Parameter address: nil if it is unknown. Then only the login counts.
    func refusal(of count: Int, by owner: RequestLedger.Owner, _ address: IPAddress?, login: @autoclosure () -> UInt64) -> GatewayAnswer? {
        guard let rates = context.rates else { return nil }
        let (now, login) = (context.loop.nowMilliseconds, login())
        guard rates.allowance(of: owner, address, login: login, user: { login }, now: now) > 0 else {
            context.refusedForRate()
            return .tooManyRequests(after: rates.waitSeconds(of: owner, now: now))
        }
        rates.charge(count, to: owner, now: now)
        return nil
    }

    /// Counts the responses to the client's oldest requests.
    @inline(__always) func count(_ status: Int, _ format: LoopCounters.HTTPFormat, times: Int = 1, of client: HTTPConnection) {
        client.context.counters.countResponse(status: status, format, times: times)
        // The errors of Redis, and the lack of a master, are counted where they arise.
        if case .own = format, (400..<503).contains(status) { context.traffic.sawError(kind: "HTTP \(status)", for: client.owner) }
        if !logged.isEmpty { for _ in 0..<times { log(status, client) } }
        guard timed.owner == client.owner.key, times > 0 else { return }
        latencies.record(context.loop.turnStamp &- timed.since)
        timed.owner = 0
    }

    private func log(_ status: Int, _ client: HTTPConnection) {
        guard var waiting = logged.removeValue(forKey: client.owner.key), !waiting.isEmpty else { return }
        let (words, since, forwarded) = waiting.removeFirst()
        if !waiting.isEmpty { logged[client.owner.key] = waiting }
        guard context.accessLog != nil, let facts = client.facts(now: context.loop.nowMilliseconds) else { return }
        context.logAccess(facts, words, context.loop.turnStamp &- since, status: status, forwarded: forwarded)
    }
}
