import Bytes
import HTTP1
import HTTP2
import HTTP2Peer

/// A session and a client that writes its frames by hand, without a socket in between.
final class SessionWorld {
    let session: HTTP2Session
    let peer = HTTP2Peer()
    private(set) var requests: [Int32: AssembledHead] = [:]
    /// The body of each stream as far as it has come, with a full stop once it is complete.
    private(set) var bodies: [Int32: String] = [:]
    private(set) var isClosed: [Int32] = []
    private(set) var roomCount = 0
    /// Whether received bytes count as processed at once.
    var consumes = true
    var now = 0

    init(_ change: (inout HTTP2Limits) -> Void = { _ in }, settings: [(id: UInt16, value: UInt32)] = []) throws {
        var limits = HTTP2Limits()
        change(&limits)
        guard let session = HTTP2Session(limits) else { throw NoMemory() }
        self.session = session
        send(HTTP2Frame.beginning(settings))
    }

    struct NoMemory: Error {}

    /// Sends `bytes` from the client, in pieces of the given size.
    func send(_ bytes: [UInt8], pieceBytes: Int = .max) {
        var start = 0
        while start < bytes.count {
            let end = min(bytes.count, start + min(pieceBytes, bytes.count))
            bytes[start..<end].withUnsafeBytes { session.receive($0, now: now) }
            take()
            start = end
        }
        flush()
    }

    /// Passes all output of the session to the client.
    func flush() {
        while let output = session.nextOutput() { peer.read([UInt8](output)) }
        take()
    }

    private func take() {
        let (events, bytes) = session.takeEvents()
        for event in events {
            switch event {
            case .opened(let stream, let head): requests[stream] = head
            case .body(let stream, let range):
                bodies[stream, default: ""] += String(decoding: bytes[range], as: UTF8.self)
                if consumes { session.consumed(range.count, of: stream) }
            case .bodyEnded(let stream): bodies[stream, default: ""] += "."
            case .hasRoom: roomCount += 1
            case .closed(let stream): isClosed.append(stream)
            }
        }
    }

    /// Sends bytes of a response on the stream. Returns the number of those that were accepted.
    @discardableResult
    func respond(_ text: String, isLast: Bool = true, on stream: Int32 = 1) -> Int {
        defer { flush() }
        return Array(text.utf8).withUnsafeBytes { session.respond($0, isLast: isLast, on: stream) }
    }
}

extension AssembledHead {
    func text(_ place: Range<Int>?) -> String? { place.map { String(decoding: bytes[$0], as: UTF8.self) } }
}
