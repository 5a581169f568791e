import RESP

/// Why a Redis server or a sentinel cannot be used. It is made where the failure happens, and decisions read only its ``kind``.
package struct ServerFailure: Sendable, Equatable, CustomStringConvertible {
    package enum Kind: Sendable {
        // The connection.
        case unresolved, refused, timedOut, closed, unreadable
        /// The address is one at which this process listens.
        case ownPort
        // TLS.
        case untrustedCertificate, misnamedCertificate, expiredCertificate, certificateRequired, certificateRejected, plainText
        // The login.
        case wrongPassword, passwordRequired, needlessPassword
        // Other error replies.
        case protectedMode, tooManyClients, loading, forbidden, unknownCommand, clusterDisabled
        /// A sentinel cannot begin a failover now: one is under way, or no replica is fit.
        case failoverImpossible
        case other
    }

    package static let silence = ServerFailure(.timedOut, "no answer in time")
    package static let sentinelAsServer = ServerFailure(.other, "this is a sentinel, not a Redis server: name it in sentinel.addresses")

    /// How Redis's error replies begin.
    private static let prefixes: [(String, Kind)] = [
        ("WRONGPASS", .wrongPassword), ("ERR invalid password", .wrongPassword),
        ("NOAUTH", .passwordRequired), ("ERR Protocol error: unauthenticated", .passwordRequired),
        ("DENIED", .protectedMode), ("ERR max number of clients", .tooManyClients), ("LOADING", .loading), ("NOPERM", .forbidden),
        ("ERR unknown", .unknownCommand), ("ERR Unknown", .unknownCommand), ("ERR This instance has cluster support disabled", .clusterDisabled),
        ("INPROG", .failoverImpossible), ("NOGOODSLAVE", .failoverImpossible),
    ]

    package let kind: Kind
    /// For messages only.
    package let description: String
    /// Whether the peer has ended the connection by FIN. A firewall can only reset it, or drop its packets.
    package private(set) var isOrderly = false

    /// Whether the peer has answered PING, and closed the connection at the next command.
    package var followsPong: Bool = false

    package init(_ kind: Kind, _ description: String, isOrderly: Bool = false) {
        self.kind = kind
        self.isOrderly = isOrderly
        self.description = description
    }

    /// Reads an error reply.
    package init(reply text: String) {
        kind = NeedlessPassword.isMeant(by: text) ? .needlessPassword : Self.prefixes.first { text.hasPrefix($0.0) }?.1 ?? .other
        description = ErrorText.withoutArguments(text)
    }

    /// Whether no server was reached at all.
    package var isAboutReach: Bool { [.unresolved, .refused, .timedOut].contains(kind) }

    package var isAboutCertificate: Bool {
        [.untrustedCertificate, .misnamedCertificate, .expiredCertificate, .certificateRequired, .certificateRejected].contains(kind)
    }

    /// Whether a server sends this error to a new connection unasked, and then closes it.
    package var isGreeting: Bool { kind == .protectedMode || kind == .tooManyClients }

    package var isAboutPassword: Bool { kind == .wrongPassword || kind == .passwordRequired }

    /// Whether something listens there, and no connection to it can be used.
    package var isRejection: Bool { isAboutCertificate || [.ownPort, .plainText, .tooManyClients, .protectedMode].contains(kind) }

    /// Whether such a failure also follows a refused login, so that it says nothing new after one.
    package var isConsequence: Bool { kind == .closed || kind == .passwordRequired }
}
