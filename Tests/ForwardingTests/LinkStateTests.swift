import RESP
import TestSupport
import Testing

@testable import Forwarding

/// A server that refuses a whole request if it names a forbidden topic.
private struct SubscriptionServer {
    static let forbidden = Array("t0".utf8)
    var topics: Set<ChannelTopic> = []
    var replies: [[UInt8]] = []

    mutating func run(_ requests: [UInt8]) {
        for request in KeptRequest.all(in: requests.span) {
            let names = RequestArguments.all(of: request.span).dropFirst()
            guard let (kind, isNew) = SubscriptionKind.change(by: KeptRequest.kind(of: request.span, .standard)) else {
                replies.append(LocalReply.ok)
                continue
            }
            if isNew, names.contains(Self.forbidden) {
                replies.append(Array("-NOPERM no\r\n".utf8))
                continue
            }
            for name in names {
                let topic = ChannelTopic(kind: kind, name: name)
                if isNew { topics.insert(topic) } else { topics.remove(topic) }
                replies.append(CommandWriter.encode([Array(kind.command(isNew: isNew).utf8), name, []]))
            }
        }
    }
}

@Suite("The state of a link")
struct LinkStateTests {
    @Test("Through changes, refusals, messages and lost links, the server ends with what is wanted", arguments: UInt64(1)...40)
    func converges(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var state = LinkState()
        var server = SubscriptionServer()
        var wanted: Set<ChannelTopic> = []
        let message = CommandWriter.encode("message", "subscribe", "subscribe")
        state.options.isNotTouching = true
        func readReply() {
            guard !server.replies.isEmpty else { return }
            let reply = server.replies.removeFirst()
            let event = state.received(reply.span)
            #expect((event == .message) == (reply == message))
            guard case .refused(let topic) = event else { return }
            #expect(topic.name == SubscriptionServer.forbidden)
            wanted.remove(topic)
        }
        for _ in 0..<300 {
            let topic = ChannelTopic(
                kind: SubscriptionKind.allCases[Int.random(in: 0...2, using: &random)], name: Array("t\(Int.random(in: 0...4, using: &random))".utf8))
            switch Int.random(in: 0...40, using: &random) {
            case 0:
                server = SubscriptionServer()
                state.linkWasLost()
            case 1...14:
                if Int.random(in: 0..<10, using: &random) < 6 { wanted.insert(topic) } else { wanted.remove(topic) }
                state.set(topic, isWanted: wanted.contains(topic))
            case 15...18: server.run(state.takeRequests())
            case 19...22: server.replies.append(message)
            default: readReply()
            }
            #expect(!state.isSubscribed(to: topic) || server.topics.contains(topic))
        }
        for _ in 0..<300 {
            server.run(state.takeRequests())
            readReply()
        }
        #expect(state.isSettled)
        #expect(server.topics == wanted)
        #expect(state.keptBytes == wanted.reduce(0) { $0 + TopicMemory.bytes(of: $1) })
    }
}
