import Bytes
import RESP

/// A request that no client may send, because its effect would reach beyond the client's own connection.
///
/// | request | why |
/// |---|---|
/// | PUBLISH, SPUBLISH to `__sentinel__:hello` | sentinels trust messages there, which can replace the master |
/// | CLIENT TRACKING … REDIRECT to a link whose id no client was told | another client might get the messages |
/// | REPLICAOF, SLAVEOF from a sentinel, or with the master's own address | the sender takes this port for another server, and no master would be left |
/// | SCRIPT DEBUG YES | Redis 7 forks for it, and the fork's output was seen on other clients' connections |
/// | a script after that, until the debugging is ended | the client expects its writes to be undone |
/// | SCAN, HSCAN, SSCAN, ZSCAN in a transaction or while subscribed, with a cursor that may be another server's | keys would be missed |
/// | any of these in disguise (``CommandWord``) | the same |
///
/// Sources: https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/ and
/// https://redis.io/docs/latest/commands/client-tracking/
enum RefusedRequest: Equatable {
    case sentinelHello
    case roleChangeBySentinel
    case selfFollowing
    case redirect
    case forkingDebugger
    case undebuggedScript
    /// Redis may read an option of CLIENT TRACKING differently than it looks.
    case unclearTracking
    /// A cursor with a mark (``ScanCursor``) in a transaction, whose replies are not translated.
    case markedCursor
    /// A cursor of another server (``OpenScans``), on the client's own link.
    case staleCursor

    /// Returns why `request` must not be sent; nil if it may be.
    static func refusal(_ request: ClientRequest, _ knownLinkIDs: KnownLinkIDs, expectsDebugger: Bool) -> RefusedRequest? {
        switch request.kind {
        case let kind where kind.callsScript: expectsDebugger ? .undebuggedScript : nil
        case .sentinelHello: .sentinelHello
        case .clientTracking: refusal(ofTracking: request.arguments, knownLinkIDs)
        case .scriptDebug: says("YES", request.arguments) ? .forkingDebugger : nil
        case .disguised: refusal(ofDisguised: request.arguments)
        default: nil
        }
    }

    /// Returns whether a client expects the forking debugger after this SCRIPT DEBUG; nil if it names no mode.
    static func expectsDebugger(after request: ClientRequest) -> Bool? {
        says("YES", request.arguments) ? true : says("NO", request.arguments) || says("SYNC", request.arguments) ? false : nil
    }

    private static func says(_ word: StaticString, _ arguments: [[UInt8]]) -> Bool { arguments.contains { CommandWord.equals($0, word) } }

    private static func refusal(ofTracking arguments: [[UInt8]], _ knownLinkIDs: KnownLinkIDs) -> RefusedRequest? {
        var index = 2
        while index < arguments.count {
            let word = arguments[index]
            guard CommandWord.isPlain(word.span) else { return .unclearTracking }
            if ASCII.equalsIgnoringCase(word, "PREFIX") {
                index += 1
            } else if ASCII.equalsIgnoringCase(word, "REDIRECT") {
                index += 1
                // Redis itself refuses anything but a number.
                if index < arguments.count, let id = number(arguments[index]), knownLinkIDs.link(id) == nil { return .redirect }
            }
            index += 1
        }
        return nil
    }

    /// Reads a number as Redis does. Returns nil for 0, which means no redirection.
    private static func number(_ text: [UInt8]) -> Int? { Decimal.parse(text.span).flatMap { $0 == 0 ? nil : Int($0) } }

    private static func refusal(ofDisguised arguments: [[UInt8]]) -> RefusedRequest? {
        guard let name = arguments.first else { return nil }
        for argument in arguments {
            if argument.span.spells(SentinelChannel.hello) { return .sentinelHello }
            if CommandWord.equals(argument.span, "REDIRECT") { return .redirect }
        }
        if CommandWord.equals(name.span, "REPLICAOF") || CommandWord.equals(name.span, "SLAVEOF") { return .selfFollowing }
        return CommandWord.equals(name.span, "SCRIPT") ? .forkingDebugger : nil
    }

    private var reason: StaticString {
        switch self {
        case .sentinelHello: "__sentinel__:hello is the channel of the sentinels; no client may publish to it"
        case .roleChangeBySentinel: "this is Mastergate's port, where no sentinel may change a role; see `mastergate doctor`"
        case .selfFollowing: RoleChange.selfFollowing
        case .redirect: "The client ID you want redirect to does not exist, or is not that of a client that has asked for it here by CLIENT ID"
        case .forkingDebugger: "SCRIPT DEBUG YES forks Redis, and what the fork writes reaches others; use SYNC, or connect to Redis itself"
        case .undebuggedScript: "SCRIPT DEBUG YES was refused, so this script would really write; debug at Redis itself, or send SCRIPT DEBUG NO"
        case .markedCursor: "this cursor cannot be used in a transaction; start again at 0"
        case .staleCursor: "cursor of the former master; start again at 0"
        case .unclearTracking: "an option of CLIENT TRACKING holds a byte that no option has"
        }
    }

    var reply: [UInt8] {
        let word: StaticString = self == .sentinelHello ? "-NOPERM " : "-ERR "
        return Array("\(word)\(reason)\r\n".utf8)
    }

    /// What is sent in its place within a transaction: an unknown command, so that Redis replies with the reason and EXEC aborts.
    var standIn: [UInt8] { CommandWriter.encode("REFUSED-BY-MASTERGATE", reason.description) }
}
