import Forwarding

/// Messages that came one after another on the same topic. A client gets them in one piece, so that a busy channel with many
/// clients costs little per message and client.
struct MessageRun {
    /// Once it has this many bytes, a run is handed out.
    static let bytesMax = 65_536

    let topic: ChannelTopic
    private(set) var bytes: [UInt8] = []
    /// Where each message ends in ``bytes``.
    private var ends: [Int] = []

    init(on topic: ChannelTopic) { self.topic = topic }

    mutating func append(_ message: Span<UInt8>) {
        bytes.append(message)
        ends.append(bytes.count)
    }

    var count: Int { ends.count }

    /// Calls `body` with a message, which is the server's array. The oldest one has the index 0.
    func withMessage(_ index: Int, _ body: (Span<UInt8>) -> Void) {
        body(bytes.span.extracting((index > 0 ? ends[index - 1] : 0)..<ends[index]))
    }
}
