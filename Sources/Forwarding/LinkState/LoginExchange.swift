import RESP

/// One AUTH on a link that is in use. Its replies are taken out of what the link's user receives; messages between them pass.
///
///     [UNSUBSCRIBE] AUTH PING [SUBSCRIBE …]
///
/// Redis runs all that it has read from a connection before it serves another, so nothing is published between these commands if they
/// arrive together. PING reveals a missing reply: from 7.2 on, a server with unsent output does not answer an AUTH that it refuses.
public struct LoginExchange {
    public enum Outcome: Equatable {
        case waiting
        /// After a refusal, the former login stays in force.
        case over(isAccepted: Bool)
        /// The link's state is unknown.
        case failed
    }

    private enum Awaited { case login, ping, subscriptions }

    /// How pushes, RESP2's messages and the time stamps of MONITOR begin.
    private static let messageBeginnings =
        [">", "*3\r\n$7\r\nmessage", "*4\r\n$8\r\npmessage", "*3\r\n$8\r\nsmessage"] + (0...9).map { "+\($0)" }

    public let requests: [UInt8]
    private var subscriptions = LinkState()
    private var awaited = Awaited.login
    private var isAccepted = false
    private var framer = ReplyFramer()
    /// The received part of a reply that is not known to be a message.
    private var partial: [UInt8] = []
    private var isInMessage = false

    public init(_ login: [UInt8], suspending topics: [ChannelTopic]) {
        var endings: [UInt8] = []
        for kind in SubscriptionKind.allCases {
            let ofKind = topics.filter { $0.kind == kind }
            if !ofKind.isEmpty { endings += OwnCommand.encode(kind.command(isNew: false)) }
            for topic in ofKind { subscriptions.set(topic, isWanted: true) }
        }
        requests = endings + login + OwnCommand.encode("PING") + subscriptions.takeRequests()
    }

    /// Reads bytes from the link, and appends those that are for its user to `passed`.
    public mutating func received(_ bytes: UnsafeRawBufferPointer, passing passed: inout [UInt8]) -> Outcome {
        var start = 0
        while awaited != .subscriptions || !subscriptions.isSettled {
            guard start < bytes.count else { return .waiting }
            switch framer.advance(bytes.bindMemory(to: UInt8.self).span, from: start) {
            case .malformed: return .failed
            case .incomplete:
                take(bytes[start...], passing: &passed)
                return .waiting
            case .reply(_, let end):
                take(bytes[start..<end], passing: &passed)
                guard exchange(&isInMessage, with: false) || isExpected(exchange(&partial, with: [])) else { return .failed }
                start = end
            }
        }
        passed += bytes[start...]
        return .over(isAccepted: isAccepted)
    }

    private mutating func take(_ part: Slice<UnsafeRawBufferPointer>, passing passed: inout [UInt8]) {
        partial += part
        isInMessage = isInMessage || Self.messageBeginnings.contains { partial.starts(with: $0.utf8) }
        if isInMessage { passed += exchange(&partial, with: []) }
    }

    private mutating func isExpected(_ reply: [UInt8]) -> Bool {
        switch awaited {
        case .login:
            // It confirms the end of a subscription.
            if reply.first == UInt8(ascii: "*") { return !subscriptions.isEmpty }
            awaited = .ping
            isAccepted = reply.starts(with: "+OK".utf8)
            return isAccepted || ErrorText.refusesPassword(String(decoding: reply.dropFirst(), as: UTF8.self))
        case .ping:
            awaited = .subscriptions
            return true
        case .subscriptions:
            guard case .subscribed = subscriptions.received(reply.span) else { return false }
            return true
        }
    }
}
