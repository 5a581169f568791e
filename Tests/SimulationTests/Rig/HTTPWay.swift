import RESP

/// Sends one command as a path, several as a `/pipeline`, and a transaction as a `/multi-exec`, all on one connection.
final class HTTPWay: ClientWay {
    private enum Request {
        case single
        case pipeline(count: Int)
        case transaction(count: Int)
    }

    let end: WireEnd
    var valueArrived: (ReplyValue) -> Void = { _ in }
    var peerClosed: () -> Void = {}
    private var input: WebInput?
    private var awaited: [Request] = []

    init(_ end: WireEnd) {
        self.end = end
        input = WebInput(end, arrived: { [unowned self] in read() }, closed: { [unowned self] in peerClosed() })
    }

    func send(commands: [[String]]) {
        guard commands.count > 1 else {
            awaited.append(.single)
            return end.send(Array("GET /\(commands[0].joined(separator: "/")).raw HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8))
        }
        let isTransaction = commands[0] == ["MULTI"]
        let sent = isTransaction ? Array(commands.dropFirst().dropLast()) : commands
        let body = "[" + sent.map { "[\"" + $0.joined(separator: "\",\"") + "\"]" }.joined(separator: ",") + "]"
        let fields = "Host: localhost\r\nUpstash-Response-Format: resp2\r\nContent-Length: \(body.utf8.count)"
        awaited.append(isTransaction ? .transaction(count: sent.count) : .pipeline(count: sent.count))
        end.send(Array("POST /\(isTransaction ? "multi-exec" : "pipeline") HTTP/1.1\r\n\(fields)\r\n\r\n\(body)".utf8))
    }

    private func read() {
        while let head = input?.head, let body = input?.take(Self.bodyLength(in: head), after: head.utf8.count) {
            let reply = ReplyValue(body: body)
            let replies: [ReplyValue] =
                switch awaited.isEmpty ? .single : awaited.removeFirst() {
                case .single: [reply]
                case .pipeline(let count): reply.elements ?? Array(repeating: reply, count: count)
                case .transaction(let count): [.ok] + Array(repeating: .simpleString("QUEUED"), count: count) + [Self.asResult(reply)]
                }
            for each in replies {
                valueArrived(each.inRedisWords)
            }
        }
    }

    /// The gateway names the error of the first refused command, where Redis answers EXECABORT.
    private static func asResult(_ reply: ReplyValue) -> ReplyValue { reply.errorCode == "BUSY" ? .error("EXECABORT \(reply)") : reply }

    private static func bodyLength(in head: String) -> Int {
        head.split(separator: "\r\n" as Character).first { $0.hasPrefix("Content-Length:") }.flatMap { Int($0.filter(\.isNumber)) } ?? 0
    }
}
