import RESP

/// A client of the proxy that sends any command, and that no judge follows.
final class PlainClient {
    private(set) var received: [ReplyValue] = []
    private let connection: ModelConnection
    private let timeline: Timeline

    init(of proxy: VirtualProxy, in world: World) {
        timeline = world.timeline
        connection = ModelConnection(world.connect(to: proxy), in: ModelProcess(timeline))
        connection.valueArrived = { [weak self] in self?.received.append($0) }
    }

    var isOpen: Bool { connection.isOpen }

    func close() { connection.end.close() }
    func reset() { connection.end.abort() }
    func send(_ words: String...) { connection.send(.bulks(words)) }

    /// Returns the reply, and how many milliseconds it has taken.
    @discardableResult func call(_ words: String...) -> (reply: ReplyValue?, milliseconds: Int) {
        let (before, began) = (received.count, timeline.now)
        connection.send(.bulks(words))
        _ = timeline.run(atMost: 20_000) { received.count > before || !isOpen }
        return (received.dropFirst(before).first, timeline.now - began)
    }
}
