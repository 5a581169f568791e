import Bytes
import Cache
import Forwarding
import RESP

/// Listens to the changes of keys at one master, on a link of its own. It asks again and again for what is not reported
/// (``UnreportedChanges``), which also shows that the link stands.
///
///     connecting ──the server agrees to report──▶ listening ──lost──▶ connecting
///                                                    └──silent for too long──▶ not trusted until the server answers
///
/// Source: https://redis.io/docs/latest/develop/reference/client-side-caching/
final class ChangeListener {
    /// How often the server is asked, and how long it may take, in milliseconds.
    private static let questionMilliseconds = 500
    private static let silenceMilliseconds = 1000
    /// When a server that has refused to report is asked again.
    private static let refusalMilliseconds = 10_000

    private enum Awaited {
        case agreement
        case signOfLife
        /// Whether the listening user may read a key that the user with this identity has read.
        case rightToKey(identity: Int)
    }

    private unowned let pool: UpstreamPool
    private let link: PersistentLink
    private var awaited: FirstInFirstOut<Awaited> = FirstInFirstOut()
    private let replyTimeoutMilliseconds: Int
    private(set) var isListening = false
    private var isStarted = false
    private var askedAt = 0
    private var isAwaited = false
    private var isRefused = false
    private var unreported = UnreportedChanges()

    /// - Parameters:
    ///   - request: lets the server report changes.
    ///   - changed: gets the name of each changed key; nil if all may have changed.
    ///   - ended: is called when changes may be missed from now on.
    ///   - refused: gets the error of a server that does not report changes.
    ///   - missesKey: gets the identity of a user who has read a key whose changes are not reported.
    init(
        _ pool: UpstreamPool, _ context: LoopContext, request: [UInt8], changed: @escaping (Span<UInt8>?) -> Void, ended: @escaping () -> Void,
        refused: @escaping (String) -> Void, missesKey: @escaping (_ identity: Int) -> Void
    ) {
        self.pool = pool
        link = PersistentLink(pool, context, state: SessionState(protocolVersion: 3))
        replyTimeoutMilliseconds = pool.settings.replyTimeoutMilliseconds ?? .max
        link.greeting = { [unowned self] in
            (askedAt, isAwaited, isRefused) = (context.loop.nowMilliseconds, true, false)
            awaited = FirstInFirstOut()
            awaited.append(.agreement)
            awaited.append(.signOfLife)
            unreported = UnreportedChanges()
            return request + unreported.question
        }
        link.received = { [unowned self] message in
            guard message.count > 0, message[0] != UInt8(ascii: ">") else { return Self.read(message, changed) }
            switch awaited.isEmpty ? nil : awaited.removeFirst() {
            case .agreement:
                isRefused = message[0] == UInt8(ascii: "-")
                if isRefused { refused(message.withUnsafeBytes { String(decoding: $0.dropFirst().dropLast(2), as: UTF8.self) }) }
            case .signOfLife:
                (isAwaited, isListening) = (false, !isRefused)
                if unreported.hasHappened(by: message) { changed(nil) }
            case .rightToKey(let identity): if message.begins(with: "-NOPERM") { missesKey(identity) }
            case nil: break
            }
        }
        link.lost = { [unowned self] in
            isListening = false
            ended()
        }
        link.chanceToLogIn = { [unowned self] in awaited.isEmpty ? .now() : .afterReplies }
        link.gaveUp = { [unowned self] in isStarted = false }
    }

    private static func read(_ message: Span<UInt8>, _ changed: (Span<UInt8>?) -> Void) {
        var reader = ReplyReader()
        guard case .push(count: 2)? = reader.next(in: message), let word = reader.nextBulkString(in: message),
            message.extracting(word).spells("invalidate")
        else { return }
        guard case .array(let count)? = reader.next(in: message) else { return changed(nil) }
        for _ in 0..<count {
            guard let key = reader.nextBulkString(in: message) else { return changed(nil) }
            changed(message.extracting(key))
        }
    }

    /// Makes sure that the changes of `key` are reported, which another user is about to read. If they are not, that becomes known as fast as
    /// a change would.
    func checkRight(to key: Span<UInt8>, readBy identity: Int) {
        guard identity != 0, !pool.greetings.reportsUnreadableKeys else { return }
        awaited.append(.rightToKey(identity: identity))
        link.send(OwnCommand.encode("PTTL", [[UInt8](key)]))
    }

    /// Keeps the link open, and checks that the server still answers. Returns false if it does not: then changes may have been missed.
    func sweep(now: Int) -> Bool {
        if !exchange(&isStarted, with: true) { link.start() }
        guard link.isReady else { return true }
        if isAwaited, now - askedAt > Self.silenceMilliseconds {
            let wasListening = exchange(&isListening, with: false)
            if now - askedAt > replyTimeoutMilliseconds { stop() }
            return !wasListening
        }
        // The user may get the right, or the server be replaced by a newer one.
        if isRefused, now - askedAt > Self.refusalMilliseconds {
            stop()
            return false
        }
        if !isRefused, !isAwaited, now - askedAt >= Self.questionMilliseconds {
            (askedAt, isAwaited) = (now, true)
            awaited.append(.signOfLife)
            link.send(unreported.question)
        }
        return true
    }

    func stop() {
        (isListening, isStarted, isAwaited) = (false, false, false)
        link.stop()
    }
}
