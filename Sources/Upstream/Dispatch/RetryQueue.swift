import Bytes
import Forwarding

/// A frontend whose requests can return from a link.
public protocol RetryingClient: AnyObject {
    /// Whether requests are in flight, whose replies must come first.
    var awaitsReplies: Bool { get }
    /// Dispatches whole requests again. Returns how many of their bytes it has taken.
    ///
    /// - Parameter isRerun: whether they may have caused the loss of a link, so that they must run alone and for the last time.
    func sendAgain(_ requests: [UInt8], isRerun: Bool) -> Int
    /// Gives the oldest returned request a reply.
    func answerReturned(with reply: [UInt8])
    /// - Parameter awaitsData: whether the request blocks until there are data.
    func answerReturned(with failure: RequestFailure, awaitsData: Bool)
}

/// The requests of one client that have returned from a link. Each is sent again if that is safe, or answered, before anything that the
/// client has sent since.
public final class RetryQueue {
    private var verdicts = FirstInFirstOut<ReturnedRequest>()
    /// Bytes of the requests that wait to be sent again.
    public private(set) var byteCount: Int = 0 { didSet { held.change(toLarge: byteCount) } }
    private var held: HeldBytes = HeldBytes()
    /// Whether a large request was cut short, and no reply has come since.
    public private(set) var wasCutShort = false

    public init() {}

    public var isEmpty: Bool { verdicts.isEmpty }
    public var all: [ReturnedRequest] { Array(verdicts.all) }
    /// Whether it has nothing to remember.
    public var isOver: Bool { isEmpty && !wasCutShort }

    /// Puts the verdicts on all requests that were in flight before those that still wait.
    ///
    /// - Parameter pool: counts them; nil for redirections, which are no fault.
    public func add(_ returned: [ReturnedRequest], countingAt pool: UpstreamPool?) {
        let bounded = returned.map { $0.bounded { exchange(&wasCutShort, with: true) } }
        for verdict in bounded { pool?.count(verdict) }
        verdicts.putFirst(bounded)
        byteCount += bounded.reduce(0) { $0 + $1.byteCount }
    }

    public func replyArrived() { wasCutShort = false }

    public func removeAll() {
        verdicts.releaseMemory()
        byteCount = 0
    }

    /// Handles what can be handled now. Returns false while some must wait.
    ///
    /// - Parameters:
    ///   - owner: the client, for the log of failed commands.
    ///   - isOverdue: whether the client has waited so long for a link that its requests are refused.
    public func run(for client: some RetryingClient, _ owner: RequestLedger.Owner? = nil, at pool: UpstreamPool, isOverdue: Bool) -> Bool {
        while let verdict = verdicts.first {
            if case .resend = verdict {} else if client.awaitsReplies { return false }
            switch RecoveryPolicy.action(on: verdict, mayRerun: !isOverdue && pool.dedicatedLinks.mayRerun) {
            case .send(let requests, let isRerun):
                let taken = client.sendAgain(requests, isRerun: isRerun)
                guard taken >= requests.count else {
                    // A transaction may go command by command now.
                    if taken > 0, !verdicts.isEmpty {
                        verdicts.first = (isRerun ? ReturnedRequest.rerun : ReturnedRequest.resend)(Array(requests[taken...]))
                        byteCount -= taken
                    }
                    return false
                }
            case .answer(let reply): client.answerReturned(with: reply)
            case .fail(let failure):
                if verdict.isToRun { pool.count(.unknown) }
                var awaitsData = false
                if case .rerun(let request) = verdict {
                    pool.context.traffic.failed(request.span, .unknown, of: owner)
                    awaitsData = Request(in: request.span, pool.context.kinds)?.kind.blocks(request.span) == true
                }
                client.answerReturned(with: failure, awaitsData: awaitsData)
            }
            byteCount -= verdicts.first?.byteCount ?? 0
            verdicts.dropFirst()
        }
        return true
    }
}
