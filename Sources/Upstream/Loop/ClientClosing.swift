import EventLoop
import Forwarding
import Logging
import Observability

/// The end of a client's connection, on either frontend: it is counted and logged with its reason, and its socket is closed.
package struct ClientClosing {
    package enum Manner {
        /// Pending output is still sent.
        case finishing
        /// The same, and what the client still sends is read for a moment, so that no reset destroys that output.
        case lingering
        case aborting
        /// The caller closes the socket, after the errors that it still has to send.
        case deferred
    }

    private static let nameLengthMax: Int = 64

    private let reason: CloseReason
    private let manner: Manner

    /// - Parameter manner: nil for the usual one with this reason.
    package init(_ reason: CloseReason, _ manner: Manner? = nil) {
        self.reason = reason
        self.manner =
            switch reason {
            case .outputLimit, .memoryLimit, .wrongProtocol: manner ?? .aborting
            case .clientClosed, .leftInHold, .halfClosed, .idleTimeout, .loginTimeout, .shutdown: manner ?? .finishing
            default: manner ?? .lingering
            }
    }

    /// The loop counts the connection until its socket has closed.
    ///
    /// - Parameter release: gives up all that the client holds.
    package func close(_ client: some FrontConnection, _ socket: StreamSocket, name: [UInt8] = [], release: () -> Void) {
        let context = client.pool.context
        if let front = client.front {
            context.counters.countClose(front, reason: reason.rawValue)
        }
        if reason == .outputLimit {
            context.counters.outputLimitDisconnects += 1
        }
        log(client, socket, name: name, in: context)
        let stallMilliseconds = client.front.map { context.stallMilliseconds(on: $0) }
        release()
        guard manner != .deferred else { return }
        // A client that has read nothing for the whole timeout gets no second one.
        if manner == .aborting || reason == .idleTimeout && manner == .finishing && socket.unsentBytes > 0 {
            // A stream of HTTP/2 may be in the middle of writing its output.
            if client.front == nil { socket.abort() } else { socket.abortDroppingOutput() }
        } else {
            socket.finish(lingering: manner == .lingering, stallMilliseconds: stallMilliseconds)
        }
    }

    private func log(_ client: some FrontConnection, _ socket: StreamSocket, name: [UInt8], in context: LoopContext) {
        let front = client.front ?? .http
        var message: Logger.Message { "client disconnected: \(reason.explanation)" }
        func metadata() -> Logger.Metadata {
            var metadata: Logger.Metadata = [
                "reason": "\(reason.rawValue)", "front": "\(front.name)", "peer": "\(socket.peer?.description ?? "unknown")",
            ]
            if !name.isEmpty {
                metadata["name"] = "\(String(decoding: name.prefix(Self.nameLengthMax), as: UTF8.self))"
            }
            if reason == .outputLimit {
                metadata["unsent_bytes"] = "\(socket.unsentBytes)"
            }
            if reason == .memoryLimit {
                metadata["held_bytes"] = "\(client.heldBytes)"
            }
            return metadata
        }
        let now = context.loop.nowMilliseconds
        // While memory is short, the limit for output is a much smaller one.
        let limit = reason == .outputLimit && context.memory.isShort ? CloseReason.memoryLimit : reason
        var isLogged = false
        if let setting = limit.setting(isHTTP: front == .http) {
            let level: Logger.Level = [.outputLimit, .memoryLimit, .clientMemory].contains(reason) ? .warning : .info
            isLogged = context.notices.boundReached(setting, level: level, message, metadata, now: now)
        } else if reason.isUnexpected {
            isLogged = context.notices.notice(message, metadata, now: now)
        }
        // A stream of HTTP/2 ends with each response.
        if !isLogged, client.front != nil {
            context.log.debug(message, metadata: metadata())
        }
    }
}

extension LoopContext {
    private static let httpStallMilliseconds: Int = 75_000

    /// Returns how long a client may take nothing of a response that is complete. That is bounded even without an idle timeout.
    package func stallMilliseconds(on front: Front) -> Int {
        guard front == .http else { return StreamSocket.finishStallMilliseconds }
        let idleLimit = settings.http.idleTimeoutMilliseconds
        return idleLimit > 0 ? idleLimit : Self.httpStallMilliseconds
    }
}

extension CloseReason {
    /// Whether an operator should learn of it without asking, although no setting decides about it.
    fileprivate var isUnexpected: Bool {
        switch self {
        case .wrongProtocol, .halfClosed, .closedByRedis, .replyCutShort, .stateLost, .messagesMissed: true
        default: false
        }
    }

    /// Creates the reason for a socket that has closed by itself.
    package init(_ end: StreamCloseReason) {
        self =
            switch end {
            case .connectFailed: .tlsHandshake
            // Many libraries close without TLS's closure alert.
            case .failed(let error) where error.tlsFault == .cutShort: .clientClosed
            case .failed, .local: .networkError
            }
    }
}
