/// Who can keep the state of a client's connection now. It follows from where the client's commands can go, not from how that is configured.
public enum Binding: Equatable, Sendable {
    /// Where reads go that need no state.
    public enum Reads: Sendable { case master, preferablyReplicas, onlyReplicas }

    /// What a router keeps for its client. While it keeps anything, it gets all of the client's requests.
    public struct Held: OptionSet, Sendable {
        public static let transaction = Held(rawValue: 1)
        /// Subscriptions with version 2 of the protocol, which allow few other commands.
        public static let onlyListening = Held(rawValue: 2)
        /// CLIENT REPLY OFF or SKIP.
        public static let silent = Held(rawValue: 4)
        /// Watched or tracked keys, or anything else that no shared link has.
        public static let other = Held(rawValue: 8)

        public let rawValue: UInt8

        public init(rawValue: UInt8) { self.rawValue = rawValue }
    }

    /// There is one server, so nothing is planned. Redis keeps the state, on the client's own link.
    case oneServer
    /// One master takes every command as it is, and keeps the state likewise. Commands without state are planned.
    case oneMaster(Reads)
    /// No server sees all of the client's commands unchanged, so the client's router keeps the state.
    case fanOut(Held)

    @inline(__always) public var isPlanned: Bool { if case .oneServer = self { false } else { true } }
    @inline(__always) public var fansOut: Bool { if case .fanOut = self { true } else { false } }
    var held: Held { if case .fanOut(let held) = self { held } else { [] } }

    /// Returns whether the router takes a request that the session does not answer; otherwise the client is pinned.
    func routes(_ request: Request, blocks: Bool) -> Bool {
        guard case .oneMaster = self else { return fansOut }
        return switch request.kind {
        case .scan, .information, .alone, .slow, .unknown, .eval, .scriptLoad, .scriptFlush, .reconfigures, .clientPause, .clientUnpause: true
        default: request.kind.isShareable(blocks: blocks, writesWait: false) || request.isAboutClients
        }
    }

    /// Returns whether the session answers `request`, which is about what every link carries (``SessionState``).
    ///
    /// - Parameters:
    ///   - checksPasswords: whether the proxy does that, not Redis.
    ///   - isServed: whether Redis serves the client without a further login.
    func leavesToSession(_ request: ClientRequest, checksPasswords: Bool, isServed: Bool) -> Bool {
        let isFree = held.isDisjoint(with: [.transaction, .onlyListening])
        return switch request.kind {
        case .quit, .reset: true
        case .auth: checksPasswords || isFree && (2...3).contains(request.argumentCount)
        case .hello, .clusterQuestion: isFree
        case .select: isFree && isServed && request.database != nil
        case .clientSetName: isFree && isServed && request.argumentCount == 3
        case .clientGetName: isFree && isServed && request.argumentCount == 2
        case .clientSetInfo: isFree && isServed && request.argumentCount == 4
        default: false
        }
    }
}
