/// A page that listens to a channel by `EventSource`. Like a browser, it asks again after a closed connection, but never after a response that
/// is no stream of events.
final class ModelPage {
    static let channel = "pages"
    private static let retryMilliseconds = 1000

    /// Called when the proxy ends a subscription that it has confirmed.
    var wasCutOff: () -> Void = {}
    private(set) var hasGivenUp = false
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    private var input: WebInput?
    private var end: WireEnd?
    private var text = ""

    init(of proxy: VirtualProxy, in world: World) {
        self.world = world
        self.proxy = proxy
        connect()
    }

    private(set) var isListening = false

    func count(of message: String) -> Int { text.split(separator: "\"").count { $0 == message } }

    func leave() {
        hasGivenUp = true
        end?.close()
    }

    private func connect() {
        guard !hasGivenUp else { return }
        let end = world.connect(to: proxy, front: .http)
        self.end = end
        input = WebInput(end, arrived: { [unowned self] in read() }, closed: { [unowned self] in closed() })
        end.send(Array("GET /SUBSCRIBE/\(Self.channel) HTTP/1.1\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n".utf8))
    }

    private func read() {
        guard let input, let head = input.head else { return }
        text = String(decoding: input.bytes, as: UTF8.self)
        hasGivenUp = !head.hasPrefix("HTTP/1.1 200") || !head.contains("text/event-stream")
        isListening = text.contains("event: subscribe")
    }

    private func closed() {
        if exchange(&isListening, with: false) {
            wasCutOff()
        }
        guard !hasGivenUp else { return }
        world.timeline.after(Self.retryMilliseconds) { [weak self] in self?.connect() }
    }
}
