import RESP

/// Sends commands as RESP in the messages of a WebSocket.
final class WebSocketWay: ClientWay {
    private enum Opcode: UInt8 {
        case binary = 2
        case close = 8
        case ping, pong
    }

    let end: WireEnd
    var valueArrived: (ReplyValue) -> Void = { _ in }
    var peerClosed: () -> Void = {}
    private(set) var pongCount = 0
    private var input: WebInput?
    private var isUpgraded = false

    init(_ end: WireEnd) {
        self.end = end
        input = WebInput(end, arrived: { [unowned self] in read() }, closed: { [unowned self] in peerClosed() })
        let fields = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA=="
        end.send(Array("GET /.raw HTTP/1.1\r\nHost: localhost\r\n\(fields)\r\n\r\n".utf8))
    }

    func send(commands: [[String]]) { send(.binary, commands.flatMap { ReplyValue.bulks($0).encoded }) }
    func ping() { send(.ping, []) }

    /// A library keeps its socket open until the close frame is answered.
    func sayGoodbye() { send(.close, []) }

    private func send(_ opcode: Opcode, _ payload: [UInt8]) {
        let length: [UInt8] = payload.count < 126 ? [0x80 | UInt8(payload.count)] : [0xFE, UInt8(payload.count >> 8), UInt8(payload.count & 0xFF)]
        let mask = [UInt8](repeating: 0, count: 4)
        end.send([0x80 | opcode.rawValue] + length + mask + payload)
    }

    private func read() {
        guard let input else { return }
        if !isUpgraded, let head = input.head {
            isUpgraded = input.take(head.utf8.count) != nil
        }
        while isUpgraded, input.bytes.count >= 2 {
            let opcode = Opcode(rawValue: input.bytes[0] & 0x0F)
            let isLong = input.bytes[1] == 126
            let length = isLong ? input.bytes.dropFirst(2).prefix(2).reduce(0) { $0 << 8 | Int($1) } : Int(input.bytes[1])
            guard let payload = input.take(length, after: isLong ? 4 : 2) else { return }
            switch opcode {
            case .pong: pongCount += 1
            case .ping, .close: break
            case .binary, nil: valueArrived(ReplyValue(body: payload).inRedisWords)
            }
        }
    }
}
