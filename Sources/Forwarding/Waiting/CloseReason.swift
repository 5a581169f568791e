import RESP

/// Why a client's connection ends. The raw value is the reason's name in the log and in metrics.
public enum CloseReason: String, Error, CaseIterable, Sendable {
    case clientClosed = "client_closed"
    case networkError = "network_error"
    case requested
    case leftInHold = "left_in_hold"
    case halfClosed = "half_closed"
    case tlsHandshake = "tls_handshake"
    case protocolError = "protocol_error"
    case wrongProtocol = "wrong_protocol"
    case refused
    case killed
    case closedByRedis = "closed_by_redis"
    case injectedFault = "injected_fault"
    case shutdown

    case idleTimeout = "idle_timeout"
    case loginTimeout = "login_timeout"
    case headerTimeout = "header_timeout"
    case outputLimit = "output_limit"
    case memoryLimit = "memory_limit"
    case valueLength = "value_length"
    case argumentCount = "argument_count"
    case lineLength = "line_length"
    case headSize = "head_size"
    case messageSize = "message_size"
    case requestBeforeLogin = "request_before_login"

    case linkLost = "link_lost"
    case blockedCommandLost = "blocked_command_lost"
    case noMaster = "no_master"
    case replyCutShort = "reply_cut_short"
    case stateLost = "state_lost"
    case clientMemory = "client_memory"
    case restorationRefused = "restoration_refused"
    case messagesMissed = "messages_missed"

    public init(_ error: RequestError) {
        self =
            switch error.kind {
            case .invalidBulkLength: .valueLength
            case .invalidMultibulkLength: .argumentCount
            case .tooBigInline: .lineLength
            case .unauthenticatedBulkLength: .requestBeforeLogin
            default: .protocolError
            }
    }

    /// Whether the client may take the end for the usual one after its last reply. Each unanswered request then gets an error.
    public var needsErrors: Bool { self == .leftInHold || self == .halfClosed }

    /// Returns the setting that decides about this end; nil if there is none.
    public func setting(isHTTP: Bool) -> String? {
        switch self {
        case .idleTimeout: isHTTP ? "http.idle_timeout" : "listen.idle_timeout"
        case .loginTimeout: "client.login_timeout"
        case .headerTimeout: "http.header_timeout"
        case .outputLimit: "client.output_limit"
        case .memoryLimit: isHTTP ? "memory.max or memory.unfinished" : "memory.max"
        case .valueLength: isHTTP ? "http.max_body" : "listen.max_bulk"
        case .argumentCount: "listen.max_arguments"
        case .lineLength: isHTTP ? "http.max_request_line" : "listen.max_inline"
        case .headSize: "http.max_head or http.max_headers"
        case .messageSize: "http.websocket_max_message"
        case .requestBeforeLogin: "listen.max_request_before_auth"
        case .linkLost: "failover.connections"
        case .blockedCommandLost: "failover.blocking"
        case .noMaster: "failover.hold"
        case .clientMemory: "failover.client_memory"
        default: nil
        }
    }

    /// What follows "client disconnected: " in the log.
    public var explanation: String {
        switch self {
        case .clientClosed: "it has closed its connection"
        case .networkError: "its connection was reset, or its machine does not answer"
        case .requested: "it has asked for that"
        case .leftInHold: "it has closed its connection while its commands waited, so they do not run"
        case .halfClosed: "it has closed its sending side, and its next reply does not come"
        case .tlsHandshake: "its TLS handshake failed"
        case .protocolError: "its request is malformed"
        case .wrongProtocol: "it speaks HTTP on the port for Redis clients"
        case .refused: "its login, its service or its request is refused"
        case .killed: "CLIENT KILL has named it"
        case .closedByRedis: "Redis has closed the connection whose ID it knows, by CLIENT KILL or in a restart"
        case .injectedFault: "a configured fault has hit its command"
        case .shutdown: "this process or the client's service is ending"
        case .idleTimeout: "it was idle for too long"
        case .loginTimeout: "it has not logged in in time"
        case .headerTimeout: "the head of its request has not arrived in time"
        case .outputLimit: "it does not read its replies"
        case .memoryLimit: "there is no memory left for it"
        case .valueLength: "a value or the body of its request is too long, or has a malformed length"
        case .argumentCount: "its request has too many arguments, or a malformed count"
        case .lineLength: "the line of its request is too long"
        case .headSize: "its request has too many or too large headers"
        case .messageSize: "its WebSocket message is too long"
        case .requestBeforeLogin: "its request before the login is too long"
        case .linkLost: "its connection to the master is lost, or its command has failed for lack of a master"
        case .blockedCommandLost: "its blocking command has lost the master"
        case .noMaster: "there was no master for longer than the hold"
        case .replyCutShort: "its connection to Redis was lost in the middle of a reply"
        case .stateLost: "its connection to Redis is lost, and had state that cannot be restored"
        case .clientMemory: "its connection to Redis is lost, and its subscriptions or its transaction were too large to keep"
        case .restorationRefused: "Redis refuses to restore its state"
        case .messagesMissed: "it may have missed messages or invalidations"
        }
    }
}
