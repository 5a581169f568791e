import Access
import Bytes
import RESP

/// The commands that are open to a client restricted to certain keys, channels or databases: only those known to touch no others.
///
/// | command | allowed |
/// |---|---|
/// | has its keys in the command table, and accesses no other key or database | if all its keys are allowed |
/// | PING, ECHO, TIME and others without keys or data; SCRIPT LOAD and EXISTS | yes |
/// | PUBLISH, SPUBLISH, SUBSCRIBE, PSUBSCRIBE | if all their channels are allowed, and do not report on keys |
/// | COPY with DB, MOVE | no |
/// | everything else: scripts, functions, KEYS, SCAN, FLUSHALL, SORT, MIGRATE, unknown commands | no |
///
/// A client whose database is only selected may run all but ``OtherDatabases``.
enum ConfinedCommand {
    private static let harmless: [StaticString] = ["PING", "ECHO", "TIME", "LASTSAVE", "LOLWUT", "COMMAND"]

    /// Returns whether `request`, a complete array of bulk strings with its command at `name`, stays within `restriction` when it
    /// is run in `database`.
    static func isWithin(_ restriction: AccessRestriction, _ request: Span<UInt8>, name: Range<Int>, database: Int) -> Bool {
        guard restriction.allows(database: database) else { return false }
        let word = request.extracting(name)
        if harmless.contains(where: { ASCII.equalsIgnoringCase(word, $0) }) { return true }
        if restriction.onlySelectsDatabase, restriction.databases != nil {
            if OtherDatabases.areReached(by: request, name: name, from: database) { return false }
            if restriction.keyPatterns == nil, restriction.channelPatterns == nil { return true }
        }
        if ASCII.equalsIgnoringCase(word, "SCRIPT") { return isOnlyKept(request) }
        if ASCII.equalsIgnoringCase(word, "PUBLISH") || ASCII.equalsIgnoringCase(word, "SPUBLISH") {
            return RequestArguments.all(of: request).dropFirst().prefix(1).allSatisfy { restriction.allows(channel: $0.span, isPattern: false) }
        }
        if let subscription = SubscriptionCommand(word) {
            let names = RequestArguments.all(of: request).dropFirst()
            return names.allSatisfy { restriction.allows(channel: $0.span, isPattern: subscription.isPattern) }
                && !(restriction.restrictsData && tellsOfKeys(subscription, names))
        }
        // A script could publish anywhere.
        if ScriptCommand.isNamed(word) { return false }
        guard restriction.restrictsData else { return true }
        if ASCII.equalsIgnoringCase(word, "MOVE") { return false }
        if ASCII.equalsIgnoringCase(word, "COPY"), !isPlainCopy(request) { return false }
        // If the keys can't be determined, they might be any. A command without keys may affect all of them.
        guard let keys = CommandKeys.all(of: request), !keys.isEmpty else { return false }
        return keys.allSatisfy { restriction.allows(key: request.extracting($0)) }
    }

    /// Returns whether the request is SCRIPT LOAD or SCRIPT EXISTS, which run nothing.
    private static func isOnlyKept(_ request: Span<UInt8>) -> Bool {
        let arguments = RequestArguments.all(of: request)
        return arguments.count > 1 && (ASCII.equalsIgnoringCase(arguments[1], "LOAD") || ASCII.equalsIgnoringCase(arguments[1], "EXISTS"))
    }

    /// Returns whether COPY has no option other than REPLACE.
    private static func isPlainCopy(_ request: Span<UInt8>) -> Bool {
        RequestArguments.all(of: request).dropFirst(3).allSatisfy { ASCII.equalsIgnoringCase($0, "REPLACE") }
    }

    /// Redis publishes changes to the keys and fields of all databases on channels with these prefixes.
    /// Source: https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/
    private static let keyChannels: [[UInt8]] = [Array("__key".utf8), Array("__subkey".utf8)]

    static func tellsOfKeys(_ subscription: SubscriptionCommand, _ names: ArraySlice<[UInt8]>) -> Bool {
        guard subscription.isSubscribe else { return false }
        return names.contains { name in
            // Up to its first special character, a pattern matches only itself.
            let literal = name.prefix { !subscription.isPattern || !"*?[\\".utf8.contains($0) }
            return keyChannels.contains { literal.starts(with: $0) || literal.count < name.count && $0.starts(with: literal) }
        }
    }
}
