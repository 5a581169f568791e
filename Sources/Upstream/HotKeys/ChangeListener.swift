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

    private let link: PersistentLink
    private let replyTimeoutMilliseconds: Int
    private(set) var isListening = false
    private var isStarted = false
    private var askedAt = 0
    private var isAwaited = false
    /// Whether the next reply is the one to the request for reports.
    private var isAgreementAwaited = false
    private var isRefused = false
    private var unreported = UnreportedChanges()

    /// - Parameters:
    ///   - request: lets the server report changes.
    ///   - changed: gets the name of each changed key; nil if all may have changed.
    ///   - ended: is called when changes may be missed from now on.
    ///   - refused: gets the error of a server that does not report changes.
    init(
        _ pool: UpstreamPool, _ context: LoopContext, request: [UInt8], changed: @escaping (Span<UInt8>?) -> Void, ended: @escaping () -> Void,
        refused: @escaping (String) -> Void
    ) {
        link = PersistentLink(pool, context, state: SessionState(protocolVersion: 3))
        replyTimeoutMilliseconds = pool.settings.replyTimeoutMilliseconds ?? .max
        link.greeting = { [unowned self] in
            (askedAt, isAwaited, isAgreementAwaited, isRefused) = (context.loop.nowMilliseconds, true, true, false)
            unreported = UnreportedChanges()
            return request + unreported.question
        }
        link.received = { [unowned self] message in
            guard message.count > 0, message[0] != UInt8(ascii: ">") else { return Self.read(message, changed) }
            guard isAgreementAwaited else {
                (isAwaited, isListening) = (false, !isRefused)
                if unreported.hasHappened(by: message) { changed(nil) }
                return
            }
            isAgreementAwaited = false
            isRefused = message[0] == UInt8(ascii: "-")
            if isRefused { refused(message.withUnsafeBytes { String(decoding: $0.dropFirst().dropLast(2), as: UTF8.self) }) }
        }
        link.lost = { [unowned self] in
            isListening = false
            ended()
        }
        link.chanceToLogIn = { [unowned self] in isAwaited ? .afterReplies : .now() }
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

    /// Keeps the link open, and checks that the server still answers. Returns false if it does not: then changes may have been missed.
    func sweep(now: Int) -> Bool {
        if !isStarted {
            isStarted = true
            link.start()
        }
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
            link.send(unreported.question)
        }
        return true
    }

    func stop() {
        (isListening, isStarted, isAwaited) = (false, false, false)
        link.stop()
    }
}
