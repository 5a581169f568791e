/// Decides what becomes of requests and their client when a link is lost, or when there is none. The queues that keep requests in order
/// carry these decisions out, and make none.
///
///     lost request ──verdict──▶ ReturnedRequest ──action──▶ send again, answer, or fail
///                                      └──disconnects──▶ the client is closed
public struct RecoveryPolicy: Sendable {
    public enum Action: Equatable {
        case send([UInt8], isRerun: Bool)
        case answer([UInt8])
        case fail(RequestFailure)
    }

    /// `failover.connections: keep` or `direct`.
    private let keepsClients: Bool
    private let isDirect: Bool
    /// `failover.blocking: close`.
    private let closesBlocked: Bool
    /// How long a request waits for a link.
    private let waitMilliseconds: Int

    /// Long enough for every loop to close its idle links, and for a transaction to give its link back.
    private static let filesPatienceMilliseconds = 200

    /// - Parameters:
    ///   - slowServerMilliseconds: the least wait while a master is there and slow to set up a link.
    ///   - isOutOfFiles: whether the limit of open files denies links.
    public init(
        keepsClients: Bool = true, isDirect: Bool = false, closesBlocked: Bool = false, holdMilliseconds: Int, slowServerMilliseconds: Int = 0,
        isOutOfFiles: Bool = false
    ) {
        self.keepsClients = keepsClients
        self.isDirect = isDirect
        self.closesBlocked = closesBlocked
        waitMilliseconds = isOutOfFiles ? Self.filesPatienceMilliseconds : max(holdMilliseconds, slowServerMilliseconds)
    }

    /// Returns whether a request that has had no link for so long is refused.
    public func isOverdue(afterMilliseconds waited: Int) -> Bool { waited >= waitMilliseconds }

    /// Returns why a Redis client is disconnected together with its link; nil if it stays.
    ///
    /// - Parameters:
    ///   - wasBlocked: whether the first of its requests in flight was a blocking command.
    ///   - losesUnfinished: whether an open transaction, or a request that was still arriving, can only end in an error now.
    public func disconnection(after verdicts: [ReturnedRequest], wasBlocked: Bool, losesUnfinished: Bool = false) -> CloseReason? {
        guard keepsClients, !(isDirect && losesUnfinished) else { return .linkLost }
        return closesBlocked && wasBlocked && verdicts.contains(.unknown) ? .blockedCommandLost : nil
    }

    /// Returns why a Redis client is disconnected in place of the proxy's own error; nil if it gets the error. Libraries reconnect after a
    /// closed connection, but many workers exit at an error that Redis never gives.
    ///
    /// - Parameter awaitsData: whether the command blocks until there are data.
    public func disconnectionInPlaceOfError(awaitsData: Bool) -> CloseReason? {
        guard !isDirect else { return .linkLost }
        return closesBlocked && awaitsData ? .blockedCommandLost : nil
    }

    /// Judges a complete `request`, which is empty if it was not kept. A blocking command goes on with the rest of its timeout, at any age.
    ///
    /// - Parameter age: how long the request was in flight, in milliseconds.
    static func verdict(on request: [UInt8], wasHandedOver: Bool, kinds: CommandKinds, age: Int, ageMax: Int) -> ReturnedRequest {
        guard !request.isEmpty else { return wasHandedOver ? .unknown : .notExecuted }
        let resumed = kinds.resumed(request, after: age)
        guard wasHandedOver else { return .resend(resumed) }
        let isRecent = age <= ageMax || kinds.blocks(request.span)
        return isRecent && kinds.isRepeatable(request.span) ? .rerun(resumed) : .unknown
    }

    /// Returns the verdict on a transaction that is answered as a whole: either all of it has run, or nothing.
    ///
    /// - Parameter canBeginAgain: whether the transaction is still at hand, and its client has got no reply to it.
    public static func verdict(onTransactionEndingIn exec: ReturnedRequest, canBeginAgain: Bool) -> ReturnedRequest {
        switch exec {
        case .resend: canBeginAgain ? exec : .notExecuted
        case .notExecuted: exec
        // A server that is no master has refused one of the commands.
        case .reply(let reply) where reply.starts(with: "-EXECABORT".utf8): canBeginAgain ? .resend([]) : .notExecuted
        case .rerun, .reply, .unknown: .unknown
        }
    }

    /// Returns the verdict on an XREAD with `$`. Sent again as it is, the read would skip the entries that were added in between.
    public static func verdict(_ verdict: ReturnedRequest, from ends: StreamEnds?) -> ReturnedRequest {
        guard let ends else { return verdict }
        return switch verdict {
        case .resend(let request): ends.inserted(into: request).map(ReturnedRequest.resend) ?? .unknown
        case .rerun(let request): ends.inserted(into: request).map(ReturnedRequest.rerun) ?? .unknown
        case .unknown, .notExecuted, .reply: verdict
        }
    }

    /// Returns whether a request has used up its second try. A command that has blocked for a while did not cause the loss of its link.
    ///
    /// - Parameter blockedMilliseconds: 0 for a command that does not block.
    public static func isSecondLoss(isRerun: Bool, blockedMilliseconds: Int) -> Bool { isRerun && blockedMilliseconds <= innocentMilliseconds }

    private static let innocentMilliseconds = 1000

    /// - Parameter mayRerun: whether a request that may have caused the loss gets one more try.
    public static func action(on verdict: ReturnedRequest, mayRerun: Bool) -> Action {
        switch verdict {
        case .resend(let request): .send(request, isRerun: false)
        case .rerun(let request): mayRerun ? .send(request, isRerun: true) : .fail(.unknown)
        case .reply(let reply): .answer(reply)
        case .unknown: .fail(.unknown)
        case .notExecuted: .fail(.cutShort)
        }
    }
}
