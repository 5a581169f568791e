import Bytes
import HTTP1
import RESP
import Rendering

/// A response without end: the messages of channels, one event after another.
///
/// As in Webdis, each event is a chunk that looks like the response to a command with that reply. For a client that accepts
/// `text/event-stream`, it is a Server-Sent Event with the same JSON as its data
/// (https://html.spec.whatwg.org/multipage/server-sent-events.html). Without chunks, events simply follow each other.
public struct EventStream: Equatable {
    private let shown: ReplyPresentation
    /// The presentation of an ordinary response, if there is no stream after all.
    public var presentation: ReplyPresentation { shown }
    public let isServerSent: Bool

    public init(_ shown: ReplyPresentation, isServerSent: Bool) {
        var shown = shown
        shown.framing.isConditional = false
        if isServerSent { shown.format = .json }
        self.shown = shown
        self.isServerSent = isServerSent
    }

    /// Returns whether the client is told its number of subscriptions. Webdis omits numbers in text formats.
    public func tellsCounts(_ rules: GatewayRules) -> Bool { !rules.isWebdis || shown.format.renderer(RenderRules(isWebdis: true)) != .text }

    /// Appends the head. Events may follow.
    public func appendHead(_ rules: GatewayRules, to output: inout [UInt8]) {
        rules.fields.appendStart(200, shown.framing, to: &output)
        if isServerSent {
            ResponseHead.appendField("Content-Type", "text/event-stream", to: &output)
        } else {
            ContentFields.append(shown, rules, to: &output)
        }
        // Events would be useless if a proxy buffered them.
        if !rules.isWebdis { output.append("X-Accel-Buffering: no\r\n" as StaticString) }
        shown.framing.appendEndOfOpenHead(isWebdis: rules.isWebdis, to: &output)
    }

    /// Appends an event with `reply`, a complete reply.
    ///
    /// - Parameter id: for a Server-Sent Event, the id from which the client resumes; nil if it is unchanged.
    public func append(_ reply: Span<UInt8>, id: [UInt8]? = nil, _ rules: GatewayRules, to output: inout [UInt8]) {
        var event: [UInt8] = []
        if let id, isServerSent { event += Array("id: ".utf8) + id + [ASCII.lineFeed] }
        if shown.options?.values.upstash != nil {
            event.append("data: " as StaticString)
            if reply.count > 3, reply[0] == UInt8(ascii: "+") {
                // A line from MONITOR is a simple string.
                event.append(reply.extracting(1..<(reply.count - 2)))
                event.append("\n\n" as StaticString)
                return shown.framing.append(part: event, to: &output)
            }
            let comma = [UInt8(ascii: ",")]
            guard TextRenderer.append(reply, separator: comma.span, to: &event) == .rendered else { return }
            // A line break would end the event, so mark each following line as data too.
            event = Self.joinedLines(event)
            event.append("\n\n" as StaticString)
            return shown.framing.append(part: event, to: &output)
        }
        if isServerSent { appendEventName(of: reply, to: &event) }
        let outcome = shown.withName { GatewayResponse.render(shown, name: $0, reply: reply, rules, to: &event) }
        guard outcome.isRendered else { return }
        // The last element of one message must not run into the first of the next.
        if shown.format.renderer == .text, !rules.isWebdis { event += shown.separator(under: rules) ?? [ASCII.lineFeed] }
        if isServerSent { event.append("\n\n" as StaticString) }
        shown.framing.append(part: event, to: &output)
    }

    /// Upstash's JavaScript SDK ends lines at LF alone, and takes each one that begins with `data: ` for a message of its own. So a further line
    /// lacks the space. If its text begins with a space, which a browser would drop then, it follows a CR instead.
    private static func joinedLines(_ event: [UInt8]) -> [UInt8] {
        guard event.contains(where: { $0 == ASCII.lineFeed || $0 == ASCII.carriageReturn }) else { return event }
        var joined: [UInt8] = []
        for (index, byte) in event.enumerated() {
            let next: UInt8? = index + 1 < event.count ? event[index + 1] : nil
            if byte == ASCII.carriageReturn, next == ASCII.lineFeed { continue }
            if byte == ASCII.lineFeed || byte == ASCII.carriageReturn {
                joined.append(next == ASCII.space ? "\rdata: " : "\ndata:" as StaticString)
            } else {
                joined.append(byte)
            }
        }
        return joined
    }

    /// Appends events that are already encoded.
    public func append(events: [UInt8], to output: inout [UInt8]) { shown.framing.append(part: events, to: &output) }

    /// Appends a heartbeat, for streams that have one, with the id from which the client resumes, if any.
    public func appendHeartbeat(id: [UInt8]?, to output: inout [UInt8]) {
        guard isServerSent else { return }
        shown.framing.append(part: Array(":\n".utf8) + (id.map { Array("id: ".utf8) + $0 + [ASCII.lineFeed] } ?? []) + [ASCII.lineFeed], to: &output)
    }

    /// Appends the end of the stream, after which the next response may follow.
    public func appendEnd(to output: inout [UInt8]) { shown.framing.appendEndOfParts(to: &output) }

    /// Returns whether a browser's `EventSource` could have sent this request.
    static func isOfBrowser(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool { head.method == .get && StreamFollower.takesEvents(head, in: bytes) }

    /// Appends the connection's last response, which has no events. A browser then asks again.
    ///
    /// Source: https://html.spec.whatwg.org/multipage/server-sent-events.html
    public func appendRetry(because reason: String, _ rules: GatewayRules, to output: inout [UInt8]) {
        var last = shown
        last.framing.keepAlive = false
        EventStream(last, isServerSent: true).appendHead(rules, to: &output)
        // After a blank line, a browser may forget the id of its last event.
        append(events: Array(": \(reason.prefix { !$0.isNewline })\nretry: 1000\n".utf8), to: &output)
        appendEnd(to: &output)
    }

    /// Appends the event's name, which is the first element of the array: `subscribe`, `message` or `pmessage`.
    private func appendEventName(of reply: Span<UInt8>, to event: inout [UInt8]) {
        var reader = ReplyReader()
        switch reader.next(in: reply) {
        case .array?, .push?: break
        default: return event.append("data: " as StaticString)
        }
        if case .bulkString(let word)? = reader.next(in: reply) {
            event.append("event: " as StaticString)
            event.append(reply, in: word)
            event.append(ASCII.lineFeed)
        }
        event.append("data: " as StaticString)
    }
}
