import Bytes
import Gateway
import RESP

/// State of an HTTP client that lasts longer than one call: a partial request or reply, a continuing
/// response. An idle connection has none, and takes only one word for it.
final class UnfinishedWork {
    /// Steps that are planned, but not started.
    var backlog = FirstInFirstOut<HTTPConnection.Step>()
    /// Unprocessed input.
    var input = ByteBuffer()
    /// The received part of the current reply.
    var reply = ByteBuffer()
    /// Cuts the large result of a transaction into the replies to its commands, of which `count` are incomplete.
    var results: (framer: ReplyFramer, count: Int)?
    /// An answer so large that it is rendered on another thread and sent in slices.
    var long: LongAnswer?
    /// How many long answers and large requests there have been: the number of the last one.
    var longCount = 0
    /// The replies after a long one that has just been sent.
    var repliesAfterLong: [HeldReply] = []
    /// A request that is being planned on another thread.
    var planning: PlannedElsewhere?
    /// Why the current reply is skipped; nil if it is not.
    var skipped: Skipped?

    /// A request that is planned on another thread. Its number distinguishes it from earlier ones.
    struct PlannedElsewhere {
        let number: Int
        let bytes: Int
    }

    /// Bytes of a request that is being planned.
    var plannedBytes: Int { planning?.bytes ?? 0 }

    enum Skipped {
        /// It exceeds the limit for replies.
        case tooLarge
        /// All clients together hold too much memory.
        case noMemory
    }

    /// Since when reading is paused because there is no memory for the client's large input.
    var memorySince: Int?
    /// Whether the client continues in the loop's next turn.
    var isPostponed = false
    /// When the current, incomplete head began to arrive.
    var headStartedAt: Int?
    /// The transaction on the shared link, which is sent again if it did not run.
    var transaction: GatewayBatch?
    /// The command on the exclusive link, if it may block: later rules apply to it too.
    var blocked: GatewayCommand?
    /// Large requests in a row that were cut short.
    var cutShortCount = 0
    /// The continuing response to the client. Nothing else is done for it meanwhile.
    var stream: HTTPStream?
    /// Set once the connection is a WebSocket.
    var webSocket: WebSocketSession?

    /// Whether nothing is left.
    var isEmpty: Bool {
        input.isEmpty && headStartedAt == nil && backlog.isEmpty && reply.isEmpty && results == nil && skipped == nil && long == nil
            && planning == nil
            && memorySince == nil && !isPostponed && stream == nil && webSocket == nil
    }
}

extension HTTPConnection {
    var stream: HTTPStream? { unfinished?.stream }
    var webSocket: WebSocketSession? { unfinished?.webSocket }
}
