import Bytes
import Gateway
import Upstream

/// Gives a client the entries of Redis streams as fast as it reads them. The next ones are requested once it has room for them.
///
///     requested ──a reply──▶ rendered in slices, each when the client has room ──the reply is used up──▶ requested
final class EntryFeed {
    private static let sliceBytes: Int = 128 << 10

    let link: PersistentLink
    private(set) var follower: StreamFollower
    /// Gets the next events; none when the ends of the streams have been found.
    var rendered: ([UInt8]) -> Void = { _ in }
    /// Gets an error of Redis, or an unexpected reply. Nothing follows it.
    var failed: ([UInt8]) -> Void = { _ in }

    private unowned let connection: HTTPConnection
    /// The part of the last reply that is not rendered yet begins at the follower's place in it.
    private var reply: [UInt8] = [] { didSet { held.change(toLarge: reply.count) } }
    private var held: HeldBytes = HeldBytes()
    private var isRequestDue: Bool = false
    private var isStopped: Bool = false

    init(_ first: StreamFollower, _ link: PersistentLink, for connection: HTTPConnection) {
        follower = first
        self.link = link
        self.connection = connection
        link.greeting = { [unowned self] in
            reply = []
            isRequestDue = false
            follower.linkIsNew()
            return follower.request
        }
        link.asksAgain = { [unowned self] in follower.givesUpReply(atBytes: $0) }
        link.received = { [weak self] in self?.take($0) }
    }

    var heldBytes: Int { reply.count }

    private func take(_ bytes: Span<UInt8>) {
        guard !isStopped else { return }
        guard follower.begin(bytes) else { return failed([UInt8](bytes)) }
        reply = follower.hasEntries ? [UInt8](bytes) : []
        isRequestDue = true
        if !follower.isLocating {
            rendered([])
        }
        proceed()
    }

    /// Goes on as far as the client has room.
    func proceed() {
        while !isStopped, isRequestDue, connection.hasRoomForReplies {
            guard follower.hasEntries else {
                reply = []
                isRequestDue = false
                return link.send(follower.request)
            }
            var events: [UInt8] = []
            let bytes: [UInt8] = reply
            guard follower.appendEntries(of: bytes.span, bytesMax: Self.sliceBytes, to: &events) else { return failed(bytes) }
            rendered(events)
        }
    }

    func stop() {
        isStopped = true
        reply = []
        link.stop()
    }
}
