import Bytes

/// The requests on a link whose server denied being a usable master, each with a verdict once its reply has arrived.
///
/// They are returned only after the last reply: what did not run must run before the requests after it. If one of those has run
/// already, it does not run at all.
public struct DisownedRequests {
    /// The verdicts on each owner's requests, in the order sent.
    public private(set) var requests: [(owner: RequestLedger.Owner, requests: [ReturnedRequest])] = []
    private var partial: [UInt8] = []
    private var places: [RequestLedger.Owner: Int] = [:]

    /// Whether the server was asked to end blocking commands, so that those that ended have taken nothing.
    private let endsWaits: Bool

    private let expectsFence: Bool

    public init(endsWaits: Bool = false, expectsFence: Bool = false) {
        self.endsWaits = endsWaits
        self.expectsFence = expectsFence
    }

    /// Bytes received of the current reply.
    public var partialBytes: Int { partial.count }

    /// Adds a part of a reply that is still incomplete.
    public mutating func append(_ part: Span<UInt8>) { partial.append(part) }

    /// Adds a transaction that did not run.
    mutating func refused(_ owner: RequestLedger.Owner, transaction: [UInt8]) { add(owner, .resend(transaction)) }

    /// Adds the reply to `request`. `rest` is the part that was not passed to ``append(_:)``.
    public mutating func answered(_ owner: RequestLedger.Owner, _ request: [UInt8], _ rest: Span<UInt8>, kinds: CommandKinds) {
        let reply = takeReply(rest)
        let kind = KeptRequest.kind(of: request.span, kinds)
        let isServersWord = kind.isAnsweredByServer || expectsFence && kind.callsScript && NotMasterReply.isOfFence(reply.span)
        let ranNot =
            isServersWord
            && (NotMasterReply.matches(reply.span) || NotMasterReply.isForcedUnblocking(reply.span)
                || (endsWaits && NotMasterReply.isUnblocking(reply.span)))
        if !request.isEmpty, ranNot || kinds.isRepeatable(request.span) { return add(owner, .resend(request)) }
        // The server was promoted again meanwhile. What it refused before would run after this request, out of order.
        if !ranNot { giveUpEarlier(of: owner) }
        add(owner, .reply(reply))
    }

    /// Adds all replies to a transaction, in the same way. Returns false if the server has not ended it.
    mutating func answered(_ owner: RequestLedger.Owner, transaction: [UInt8], _ rest: Span<UInt8>, replyCount: Int, kinds: CommandKinds) -> Bool {
        let replies = takeReply(rest)
        let outcome = TransactionOutcome(replies.span, count: replyCount)
        if outcome.refusal != nil || WholeTransaction(transaction.span, kinds)?.onlyReads == true {
            add(owner, .resend(transaction))
        } else {
            giveUpEarlier(of: owner)
            add(owner, .reply(replies))
        }
        return outcome.isOver
    }

    private mutating func takeReply(_ rest: Span<UInt8>) -> [UInt8] { exchange(&partial, with: []) + [UInt8](rest) }

    private mutating func giveUpEarlier(of owner: RequestLedger.Owner) {
        guard let place = places[owner] else { return }
        requests[place].requests = requests[place].requests.flatMap(\.afterGivingUp)
    }

    private mutating func add(_ owner: RequestLedger.Owner, _ request: ReturnedRequest) {
        if let place = places[owner] {
            requests[place].requests.append(request)
        } else {
            places[owner] = requests.count
            requests.append((owner, [request]))
        }
    }
}
