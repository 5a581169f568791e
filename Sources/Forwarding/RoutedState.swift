import Bytes

/// What the router of a client behind routes or a cluster keeps for it, as far as its ``ClientSession`` must know.
public struct RoutedState: OptionSet, Sendable {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let transaction = RoutedState(rawValue: 1)
    /// Subscriptions with version 2 of the protocol, which allow few other commands.
    public static let onlyListening = RoutedState(rawValue: 2)
    /// CLIENT REPLY OFF or SKIP.
    public static let silent = RoutedState(rawValue: 4)
    /// Watched or tracked keys, or anything else that no shared link has.
    public static let other = RoutedState(rawValue: 8)

    /// Returns whether the session answers `request` as it does before one master. The router takes all others.
    ///
    /// - Parameters:
    ///   - checksPasswords: whether the proxy does that, not Redis.
    ///   - isServed: whether Redis serves the client without a further login.
    func leavesToSession(_ request: ClientRequest, checksPasswords: Bool, isServed: Bool) -> Bool {
        let isFree = isDisjoint(with: [.transaction, .onlyListening])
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
