import EventLoop
import Logging
import Logs
import Observability
import Settings

/// What a loop logs about its clients, at a limited rate: a client that causes one line can cause many.
public struct LoopNotices {
    private static let linesPerSecond = 10
    private static let boundMilliseconds = 10_000

    private let log: Logger
    private let loopIndex: Int
    private var pace = LinePace(linesMax: linesPerSecond, milliseconds: 1000)
    /// By the name of the limit. There are only a few.
    private var bounds: [String: LinePace] = [:]
    private var levels: [String: Logger.Level] = [:]

    init(_ log: Logger, loopIndex: Int) {
        self.log = log
        self.loopIndex = loopIndex
    }

    /// Returns whether the line is logged.
    @discardableResult mutating func notice(_ message: Logger.Message, _ metadata: () -> Logger.Metadata, now: Int) -> Bool {
        guard log.logLevel <= .info, pace.takes(now: now, subject: { Self.subject(message, metadata()) }) else { return false }
        log.info(message, metadata: metadata())
        return true
    }

    /// Returns what a line says, without the client's port: that is another one for each attempt.
    private static func subject(_ message: Logger.Message, _ metadata: Logger.Metadata) -> String {
        let values = metadata.map { key, value in
            let text = value.description
            return key + text[..<((key == (metadata["proxy"] == nil ? "peer" : "proxy") ? text.lastIndex(of: ":") : nil) ?? text.endIndex)]
        }
        return message.description + values.sorted().joined()
    }

    /// Returns whether the line is logged.
    @discardableResult mutating func boundReached(
        _ name: String, level: Logger.Level = .warning, _ message: Logger.Message, _ metadata: () -> Logger.Metadata, now: Int
    ) -> Bool {
        guard bounds[name, default: LinePace(linesMax: 1, milliseconds: Self.boundMilliseconds)].takes(now: now) else { return false }
        levels[name] = level
        var fields: Logger.Metadata = metadata().merging(["bound": "\(name)", "loop": "\(loopIndex)"]) { $1 }
        fields["note"] = RestartNote.sentence(about: name).map { "\($0)" }
        log.log(level: level, message, metadata: fields)
        return true
    }

    /// Logs how many lines were left out.
    public mutating func timePassed(now: Int) {
        if let omitted = pace.suppressedToTell(now: now) {
            log.info("further messages of this kind were not logged", metadata: ["lines": "\(omitted)", "loop": "\(loopIndex)"])
        }
        for name in bounds.keys {
            guard let times = bounds[name]?.suppressedToTell(now: now) else { continue }
            _ = bounds[name]?.takes(now: now)
            log.log(
                level: levels[name] ?? .warning, "a limit is reached again and again",
                metadata: ["bound": "\(name)", "times": "\(times)", "loop": "\(loopIndex)"])
        }
    }
}

extension LoopContext {
    /// Logs an event of a client at level info: once a second, and ten different ones; then only their number. It must not contain secrets.
    public func notice(_ message: Logger.Message, _ metadata: @autoclosure () -> Logger.Metadata) {
        notices.notice(message, metadata, now: loop.nowMilliseconds)
    }

    /// Logs that the limit `name` was reached: at once, and then every 10 s how often.
    func boundReached(_ name: String, _ message: Logger.Message = "a limit is reached", _ metadata: @autoclosure () -> Logger.Metadata = [:]) {
        notices.boundReached(name, message, metadata, now: loop.nowMilliseconds)
    }

    /// Bytes of a user's name that are logged.
    private static let userBytesMax = 64

    /// Logs that a client was refused, for example because of a wrong password or a forbidden command.
    ///
    /// - Parameters:
    ///   - user: the user name that the client sent; nil if none. Only a known one is logged, because any other may be a misplaced password.
    ///   - forwarded: the client's address, if a proxy has named it.
    package func refusedClient(_ socket: StreamSocket?, _ front: Front, user: [UInt8]?, forwarded: String? = nil, _ reason: String) {
        let name = user.map { user in
            let isKnown: Bool = settings.userNames.contains(user) || logins.contains(user: user)
            return isKnown ? String(decoding: user.prefix(Self.userBytesMax), as: UTF8.self) : "(unknown)"
        }
        var metadata: Logger.Metadata = [
            "front": "\(front.name)", "peer": "\(socket?.peer.map { "\($0)" } ?? "unknown")", "user": "\(name ?? "none")", "reason": "\(reason)",
        ]
        metadata.name(forwarded: forwarded)
        notice("client refused", metadata)
    }

    /// Counts and logs a failed TLS handshake.
    package func handshakeFailed(_ front: Front, _ error: IOError) {
        counters.handshakesFailed[front] += 1
        if let cause = Self.cause(ofHandshake: "\(error)") {
            notice("a client's TLS handshake failed", ["front": "\(front.name)", "error": "\(cause)"])
        }
        log.debug("handshake failed", metadata: ["front": "\(front.name)", "error": "\(error)"])
    }

    /// Returns nil for what health checks and port scans cause.
    private static func cause(ofHandshake error: String) -> String? {
        if error.contains("wrong version number") || error.contains("http request") {
            return "it sends plain text to a TLS port: turn TLS on in the client, or use the port without TLS"
        }
        if error.contains("did not return a certificate") { return "it has no client certificate, which tls_client_ca demands" }
        return error.contains("certificate verify failed") ? "its certificate is not signed by tls_client_ca, or has expired" : nil
    }
}

extension Logger.Metadata {
    /// Makes `peer` the client that a proxy has named, and `proxy` the one that has connected.
    mutating func name(forwarded: String?) {
        guard let forwarded else { return }
        self["proxy"] = self["peer"]
        self["peer"] = "\(forwarded)"
    }
}
