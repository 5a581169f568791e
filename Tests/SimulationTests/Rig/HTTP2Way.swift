import HTTP2Peer
import RESP

/// Sends each command as a path on a stream of its own, and reports the replies in the order of the commands.
final class HTTP2Way: ClientWay {
    /// `http.http2_streams`. A library keeps further requests to itself.
    static let streamsMax = 100
    private static let windowBytes: UInt32 = 1 << 30

    let end: WireEnd
    var valueArrived: (ReplyValue) -> Void = { _ in }
    /// Reports a reply that has arrived while earlier commands are unanswered, with the number of those. `valueArrived` reports it again.
    var valueOvertook: (ReplyValue, _ earlierCount: Int) -> Void = { _, _ in }
    var peerClosed: () -> Void = {}
    private let peer = HTTP2Peer()
    private var input: WebInput?
    private var unsent: [[String]] = []
    private var awaited: [Int32] = []
    private var overtakers: Set<Int32> = []
    private var nextStream: Int32 = 1

    init(_ end: WireEnd) {
        self.end = end
        input = WebInput(end, arrived: { [unowned self] in read() }, closed: { [unowned self] in peerClosed() })
        end.send(HTTP2Frame.beginning() + HTTP2Frame.grant(0, Self.windowBytes))
    }

    func send(commands: [[String]]) {
        unsent += commands
        while awaited.count < Self.streamsMax, !unsent.isEmpty {
            end.send(HTTP2Frame.request(nextStream, "/\(unsent.removeFirst().joined(separator: "/")).raw"))
            awaited.append(nextStream)
            nextStream += 2
        }
    }

    private func read() {
        guard let input else { return }
        peer.read(exchange(&input.bytes, with: []))
        while let stream = awaited.first, let reply = reply(on: stream) {
            awaited.removeFirst()
            overtakers.remove(stream)
            valueArrived(reply)
        }
        for (earlierCount, stream) in awaited.enumerated() where !overtakers.contains(stream) {
            guard let reply = reply(on: stream) else { continue }
            overtakers.insert(stream)
            valueOvertook(reply, earlierCount)
        }
        send(commands: [])
    }

    /// Returns nil until the response has ended.
    private func reply(on stream: Int32) -> ReplyValue? {
        let response = peer.response(stream)
        guard response.isOver else { return nil }
        return response.isWhole ? ReplyValue(body: response.body).inRedisWords : .error("RESET of stream \(stream)")
    }
}
