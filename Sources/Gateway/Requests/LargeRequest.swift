import Bytes
import HTTP1

/// A request whose body takes too long to parse on a loop's thread, where other clients would have to wait. It is planned on
/// another thread. Only one thread at a time may use it.
public final class LargeRequest {
    /// Smallest size of a large body, command or WebSocket message. Anything smaller is parsed or copied in less than 5 ms.
    public static let bytesMin = 512 << 10

    private let head: RequestHead
    private let headBytes: [UInt8]
    private let body: GrowingBytes
    private let peer: IPAddress?
    private var held = HeldBytes()

    init(_ head: RequestHead, _ headBytes: [UInt8], _ body: consuming GrowingBytes, peer: IPAddress?) {
        self.head = head
        self.headBytes = headBytes
        self.peer = peer
        held.change(to: body.count)
        self.body = body
    }

    public var bodyBytes: Int { body.count }

    public func framing(_ rules: GatewayRules) -> ResponseFraming {
        let headBytes = headBytes
        return ResponseFraming.ofRefusal(head, in: headBytes.span, rules)
    }

    /// Returns the plan for the request. A command is parsed into `command`.
    public func plan(_ rules: GatewayRules, into command: inout GatewayCommand) -> GatewayPlan {
        let headBytes = headBytes
        let plan = body.withSpan { GatewayRouter(rules, peer: peer).plan(head, in: headBytes.span, body: $0, into: &command) }
        command.holdIfLarge()
        return plan
    }
}
