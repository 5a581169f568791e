import Bytes
import EventLoop
import Forwarding
import Gateway
import HTTP1
import Settings
import Upstream

/// Holds the command of an HTTP request. A class, so that the command, a large value, need not be copied to set it aside.
final class CommandSlot {
    /// Empty between two uses, except for its memory.
    var command = GatewayCommand()
}

/// What all HTTP clients of one loop share, besides ``LoopContext``.
package final class HTTPLoopState {
    let context: LoopContext
    package let meter: RequestMeter
    /// The most commands of one client in flight.
    private(set) var pipelineMax: Int
    /// The unprocessed input of the client that is being read.
    var arriving: (owner: RequestLedger.Owner, bytes: UnsafeRawBufferPointer?) = (RequestLedger.Owner(slot: 0, generation: 0), nil)
    /// The header fields of a client's last request.
    var fieldMemo = FieldMemo()
    /// For the command of the next request. It is taken out while that is read and started, so that other requests cannot change the command.
    var freeCommandSlot: CommandSlot? = CommandSlot()
    /// Memory for clients' queues of commands in flight.
    var presentationReserve = FirstInFirstOut<ReplyPresentation>.Reserve()
    /// The buffer in which the loop builds responses; empty between two uses.
    var scratch: [UInt8] = []
    /// The largest capacity of ``scratch`` that is kept.
    static let scratchRetainedBytes = 1 << 20
    package private(set) lazy var archives = ChannelArchives(self)
    var hubs = ChannelHubs()
    /// Those of each of the loop's services.
    package var rules: [GatewayRules] = []

    package init(_ context: LoopContext) {
        self.context = context
        (meter, pipelineMax) = (RequestMeter(context), context.settings.http.maxPipeline)
    }

    /// Creates the connection of an accepted client.
    ///
    /// - Parameter service: index into the loop's services.
    package func connection(_ accepted: AcceptedSocket, service: Int, _ owner: RequestLedger.Owner) -> any FrontConnection {
        HTTPConnection(self, service, .accepted(accepted), owner)
    }

    /// Forgets the remembered header fields, because the limits for requests may have changed.
    package func settingsChanged() { (fieldMemo, pipelineMax) = (FieldMemo(), context.settings.http.maxPipeline) }

    package func follow(_ move: ServiceMove, of service: Int) { hubs.follow(move, of: service) }

    /// Handles a request that nobody has sent, so that the code for the first client is in memory before it connects: the end of
    /// the startup has released those pages as well (``StartupPages``).
    package func warmUpPages() {
        let rules = rules[0]
        var parser = RequestHeadParser(limits: rules.limits)
        let request = Array("GET /GET/key HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8)
        _ = parser.parse(request.span)
        _ = HTTPIntake()
        let reply = Array("$-1\r\n".utf8)
        var response: [UInt8] = []
        _ = GatewayResponse.append(ReplyPresentation(), reply: reply.span, rules, to: &response)
    }
}
