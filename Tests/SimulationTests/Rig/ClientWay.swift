import RESP

/// How a ``ModelClient`` speaks to the proxy. Each way reports what a Redis client would have been told, so the same judges follow all.
protocol ClientWay: AnyObject {
    var end: WireEnd { get }
    var valueArrived: (ReplyValue) -> Void { get set }
    var peerClosed: () -> Void { get set }
    /// Sends commands together. Each of them gets a reply.
    func send(commands: [[String]])
    /// Tells the proxy in an orderly way that the client leaves.
    func sayGoodbye()
}

extension ClientWay {
    func sayGoodbye() { end.close() }
}

extension ModelConnection: ClientWay {
    func send(commands: [[String]]) {
        for words in commands {
            send(.bulks(words))
        }
    }
}

/// The bytes that a web client has received and not used yet.
final class WebInput {
    var bytes: [UInt8] = []

    init(_ end: WireEnd, arrived: @escaping () -> Void, closed: @escaping () -> Void) {
        end.becameReadable = { [unowned self, unowned end] in
            while !end.isClosed, !end.received.isEmpty {
                guard case .bytes(let part, _) = end.received.removeFirst() else {
                    closed()
                    return end.close()
                }
                bytes += part
                arrived()
            }
        }
    }

    /// The head of the next response; nil until it is complete.
    var head: String? {
        guard bytes.count >= 4, let last = (3..<bytes.count).first(where: { bytes[$0] == 10 && bytes[$0 - 2] == 10 }) else { return nil }
        return String(decoding: bytes[...last], as: UTF8.self)
    }

    /// Removes `skipped` bytes and the `count` behind them, and returns the latter; nil until all have arrived.
    func take(_ count: Int, after skipped: Int = 0) -> [UInt8]? {
        guard bytes.count >= skipped + count else { return nil }
        defer { bytes.removeFirst(skipped + count) }
        return Array(bytes[skipped..<skipped + count])
    }
}

extension ReplyValue {
    /// Reads a reply that has come by HTTP. Anything else than RESP is an error text.
    init(body: [UInt8]) {
        var reader = ReplyReader()
        self = ReplyValue(body.span, reader: &reader) ?? .error(String(decoding: body, as: UTF8.self))
    }

    /// The same reply with the code that a Redis client gets in place of the gateway's sentence.
    var inRedisWords: ReplyValue {
        let codes = [("NOREPLICAS", "NOREPLICAS"), ("the command was not run", "NOMASTER"), ("was run is unknown", "UNKNOWN")]
        guard let text = errorText, let (_, code) = codes.first(where: { text.contains($0.0) }) else { return self }
        return .error("\(code) \(text)")
    }
}
