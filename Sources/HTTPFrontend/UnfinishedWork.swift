import Bytes
import Gateway

/// State of an HTTP client that lasts longer than one call: a partial request or reply, a continuing
/// response. An idle connection has none, and takes only one word for it.
final class UnfinishedWork {
    /// The next step for a request.
    enum Step {
        case respond(GatewayAnswer, ResponseFraming)
        /// Tell the waiting client to send its body (`100 Continue`, RFC 9110, section 10.1.1).
        case proceed
        case run(GatewayCommand)
        /// Answer with a reply that is already known.
        case reply(ReplyPresentation, [UInt8])
        case upgrade(WebSocketStart)
        /// Run several commands, one after another or as one transaction.
        case batch(GatewayBatch)
        /// WebSocket: subscribe or unsubscribe.
        case subscription(SubscriptionCommand, GatewayCommand)
        /// WebSocket in Webdis mode: refuse a command, because only subscriptions are allowed now.
        case refuseAfterSubscription

        fileprivate var commandCount: Int {
            switch self {
            case .run(let command): command.presentation.isPreface ? 0 : 1
            case .subscription: 1
            case .batch(let batch): batch.remainingCount
            case .respond, .proceed, .reply, .upgrade, .refuseAfterSubscription: 0
            }
        }

        var heldBytes: Int {
            switch self {
            case .run(let command), .subscription(_, let command): command.arguments.count
            case .batch(let batch): batch.heldBytes
            case .respond, .proceed, .reply, .upgrade, .refuseAfterSubscription: 0
            }
        }
    }

    /// Commands that have returned from a link. They come before the backlog.
    var returned: ReturnedCommands?
    /// Steps that are planned, but not started.
    var backlog = FirstInFirstOut<Step>()
    /// Whether they have waited so long for a link that they are refused during the current call.
    var isOverdue = false
    var input = ByteBuffer()
    var replies: ReplyAssembly?
    /// Bytes of a request that is being planned on another thread; nil for none.
    var plannedBytes: Int?
    /// Since when reading is paused because there is no memory for the client's large input.
    var memorySince: Int?
    /// Whether the client continues in the loop's next turn.
    var isPostponed = false
    /// When the current, incomplete head began to arrive.
    var headStartedAt: Int?
    /// The transaction on a link, which is sent again if it did not run.
    var transaction: GatewayBatch?
    /// The command on the dedicated link, if it may block: later rules apply to it too.
    var blocked: GatewayCommand?
    /// The continuing response to the client. Nothing else is done for it meanwhile.
    var stream: HTTPStream?
    /// Set once the connection is a WebSocket.
    var webSocket: WebSocketSession?

    /// Whether a request waits to be begun.
    var hasBacklog: Bool { !backlog.isEmpty || plannedBytes != nil || returned?.isEmpty == false }
    var hasWaitingRequests: Bool { hasBacklog || webSocket?.hasWaitingMessages ?? false }
    /// The number of commands that are planned, and that no link has.
    var unsentCount: Int { backlog.all.reduce(returned?.unsentCount ?? 0) { $0 + $1.commandCount } }
    var heldBytes: Int {
        let arriving = input.capacity + (plannedBytes ?? 0) + (webSocket?.messageBytes ?? 0)
        let waiting = backlog.all.reduce(returned?.heldBytes ?? 0) { $0 + $1.heldBytes }
        return arriving + waiting + (replies?.heldBytes ?? 0) + (stream?.heldBytes ?? 0)
    }

    /// The framing of the response to the next request, if nothing of that request has run.
    var unstartedFraming: ResponseFraming? {
        guard webSocket == nil, stream == nil, returned?.isEmpty ?? true, let step = backlog.first else { return nil }
        switch step {
        case .run(let command): return command.presentation.framing
        case .batch(let batch): return batch.hasBegun ? nil : batch.answer.presentation.framing
        case .respond, .proceed, .reply, .upgrade, .subscription, .refuseAfterSubscription: return nil
        }
    }

    var isEmpty: Bool {
        input.isEmpty && headStartedAt == nil && !hasBacklog && replies?.isEmpty != false && memorySince == nil && !isPostponed && stream == nil
            && webSocket == nil
    }

    /// Drops everything that refers to the client.
    func end() {
        webSocket.take()?.end()
        stream?.end()
        backlog.releaseMemory()
        input.removeAll()
        transaction = nil
        (returned, replies, plannedBytes, headStartedAt) = (nil, nil, nil, nil)
    }
}
