import Forwarding
import RESP

/// One request of the pool itself, on a link of its own.
final class ServerQuestion: UpstreamLinkOwner {
    private let request: [UInt8]
    /// Called once, with the link and the answer, or with nil if the link is lost before.
    private let done: ((link: UpstreamLink, answer: ReplyValue)?) -> Void
    private var replies = ReplyStream(bytesMax: 64 << 10)

    init(_ request: [UInt8], done: @escaping ((link: UpstreamLink, answer: ReplyValue)?) -> Void) {
        self.request = request
        self.done = done
    }

    func linkBecameReady(_ link: UpstreamLink) { link.ask(request) }
    func linkDrained(_ link: UpstreamLink) {}
    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) { done(nil) }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            guard let answer = try replies.next() else { return }
            done((link, answer))
        } catch {
            link.abandon("unreadable reply: \(error.kind)")
        }
    }
}
