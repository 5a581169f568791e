import Bytes
import EventLoop
import Forwarding
import Gateway
import HTTP1
import Observability
import Upstream

/// What all HTTP clients of one loop share, besides ``LoopContext``.
package final class HTTPLoopState {
    let context: LoopContext
    /// One request at a time is timed: the key of its client, 0 for none, and when it was read.
    var timedRequest: (owner: UInt64, since: Int) = (0, 0)
    package let latencies = DurationHistogram()
    /// The requests that are unanswered, if requests are logged, by the key of their client: the words to log, and when each was read.
    var logged: [UInt64: [(words: [String], since: Int)]] = [:]
    /// The unprocessed input of the client that is being read.
    var arriving: (owner: RequestLedger.Owner, bytes: UnsafeRawBufferPointer?) = (RequestLedger.Owner(slot: 0, generation: 0), nil)
    /// The header fields of a client's last request.
    var fieldMemo = FieldMemo()
    /// The command of the request that is being read.
    var commandSlot = CommandSlot()
    /// Memory for clients' queues of commands in flight.
    var presentationReserve = FirstInFirstOut<ReplyPresentation>.Reserve()
    /// The buffer in which the loop builds responses; empty between two uses.
    var scratch: [UInt8] = []
    /// The largest capacity of ``scratch`` that is kept.
    static let scratchRetainedBytes = 1 << 20
    package let archives: ChannelArchives

    package init(_ context: LoopContext) {
        self.context = context
        archives = ChannelArchives(context)
    }

    /// Creates the connection of an accepted client.
    ///
    /// - Parameter service: index into the loop's services.
    package func connection(_ accepted: AcceptedSocket, service: Int, _ owner: RequestLedger.Owner) -> any FrontConnection {
        HTTPConnection(self, service, .accepted(accepted), owner)
    }

    /// Forgets what is noted of a client's requests.
    func forget(_ owner: RequestLedger.Owner) {
        if timedRequest.owner == owner.key { timedRequest.owner = 0 }
        if !logged.isEmpty { logged[owner.key] = nil }
    }

    /// Forgets the remembered header fields, because the limits for requests may have changed.
    package func settingsChanged() { fieldMemo = FieldMemo() }

    /// Handles a request that nobody has sent, so that the code for the first client is in memory before it connects: the end of
    /// the startup has released those pages as well (``StartupPages``).
    package func warmUpPages() {
        let rules = context.gatewayRules
        var parser = RequestHeadParser(limits: rules.limits)
        let request = Array("GET /GET/key HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8)
        _ = parser.parse(request.span)
        _ = HTTPIntake()
        let reply = Array("$-1\r\n".utf8)
        var response: [UInt8] = []
        _ = GatewayResponse.append(ReplyPresentation(), reply: reply.span, rules, to: &response)
    }
}
