import RESP
import Servers

/// The protocol of a connection that receives a sentinel's events. Pure.
package struct SentinelSubscriptionSession: ~Copyable {
    package enum Notice: Sendable, Equatable {
        /// Every channel is subscribed; no event is missed from now on.
        case subscribed
        case event(SentinelEvent)
        /// The sentinel refused us: wrong password or missing permission.
        case refused(String)
    }

    private var replies = ReplyStream(bytesMax: 1 << 20)
    private var confirmationsLeft = SentinelEvent.channels.count
    /// How many replies come until that to SENTINEL MYID has.
    private var greetingsLeft = 0
    /// Whose events these are; nil if the sentinel does not tell. One address may lead to several sentinels.
    package private(set) var runID: String?

    package init() {}

    /// Returns the first bytes to send on a new connection.
    package mutating func opened(user: [UInt8]?, password: [UInt8]?) -> [UInt8] {
        var output = SentinelCredentials.encode(user: user, password: password)
        CommandWriter.append("SENTINEL", "MYID", to: &output)
        greetingsLeft = password == nil ? 1 : 2
        CommandWriter.append((["SUBSCRIBE"] + SentinelEvent.channels).map { Array($0.utf8) }, to: &output)
        return output
    }

    /// Returns a PING, which a live sentinel answers.
    package func ping() -> [UInt8] { CommandWriter.encode("PING") }

    /// Parses received bytes and returns the notices in them.
    ///
    /// - Throws: ``ReplyError`` if the bytes are not RESP. The connection must then be closed.
    package mutating func received(_ bytes: UnsafeRawBufferPointer) throws(ReplyError) -> [Notice] {
        replies.append(bytes)
        var notices: [Notice] = []
        while let reply = try replies.next() {
            if let failure = reply.failure, failure.isGreeting { return [.refused(failure.description)] }
            if exchange(&greetingsLeft, with: max(0, greetingsLeft - 1)) == 1 {
                runID = reply.text
                continue
            }
            if let text = reply.errorText { notices.append(.refused(text)) }
            guard let parts = reply.elements, let kind = parts.first?.text else { continue }
            switch kind {
            case "message" where parts.count == 3:
                notices.append(.event(SentinelEvent(channel: parts[1].text ?? "", payload: parts[2].text ?? "")))
            case "subscribe":
                confirmationsLeft -= 1
                if confirmationsLeft == 0 { notices.append(.subscribed) }
            default: break
            }
        }
        return notices
    }
}
