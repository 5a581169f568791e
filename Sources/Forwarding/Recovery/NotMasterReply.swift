import Bytes
import RESP

/// The error replies of a server that ran nothing because it is not a usable master.
///
/// Source: `server.c` of Redis, `shared.roslaveerr`, `shared.loadingerr`, `shared.masterdownerr`, `shared.noreplicaserr`; Valkey's `-REDIRECT`.
public enum NotMasterReply {
    /// Scripts can return `-READONLY` as well, so the server's whole text is compared.
    private static let readOnly: StaticString = "-READONLY You can't write against a read only replica"
    /// The same error up to Redis 4.
    private static let readOnlyOfOld: StaticString = "-READONLY You can't write against a read only slave"

    /// Returns whether `reply` is a replica's refusal of a write: `-READONLY You can't write …`.
    public static func isReadOnly(_ reply: Span<UInt8>) -> Bool { reply.begins(with: readOnly) || reply.begins(with: readOnlyOfOld) }

    /// Returns whether `reply` says that nothing ran because the server is a replica, or its data is not ready.
    public static func matches(_ reply: Span<UInt8>) -> Bool {
        isReadOnly(reply) || reply.begins(with: "-LOADING ") || reply.begins(with: "-MASTERDOWN ") || reply.begins(with: "-REDIRECT ")
    }

    /// Returns whether `reply` has the very words of a server that a migration has fenced. Ask only where a fence is expected: a script
    /// could return them after a write.
    public static func isOfFence(_ reply: Span<UInt8>) -> Bool {
        (isReadOnly(reply) || reply.begins(with: "-MASTERDOWN ")) && ErrorOrigin.isRefusalOfScript([UInt8](reply))
    }

    /// Returns whether `reply` says that a node of a cluster ran nothing: it does not own the slot, or cannot serve it now.
    /// Source: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#redirection-and-resharding
    public static func isOfClusterNode(_ reply: Span<UInt8>) -> Bool {
        isRedirection(reply) || matches(reply) || isForcedUnblocking(reply) || isStreamGone(reply)
    }

    /// Does the same for the errors that are about the slot.
    static func isRedirection(_ reply: Span<UInt8>) -> Bool {
        reply.begins(with: "-MOVED ") || reply.begins(with: "-ASK ") || reply.begins(with: "-TRYAGAIN ") || reply.begins(with: "-CLUSTERDOWN ")
    }

    /// Returns whether `reply` ended a blocked XREADGROUP because its stream was deleted, which it also is when it moves to another node.
    public static func isStreamGone(_ reply: Span<UInt8>) -> Bool { reply.begins(with: "-UNBLOCKED the stream key no longer exists") }

    /// Does the same for the reply to a script, which may have written before it returned an error of its own, such as `TRYAGAIN in 5 s`.
    /// Only the server's own words count, and of these only the ones that a node sends on a settled link: a former master says MOVED.
    ///
    /// - Parameter isReplica: whether the link is for reads at a replica. Its scripts cannot have written.
    public static func isOfClusterNode(toScript reply: Span<UInt8>, isReplica: Bool) -> Bool {
        if isReplica, matches(reply) { return true }
        guard reply.begins(with: "-MOVED ") || reply.begins(with: "-ASK ") else { return wordsOfNodes.contains { reply.spells($0) } }
        let words = [UInt8](reply).split(separator: UInt8(ascii: " "))
        return words.count == 3 && words[1].allSatisfy(ASCII.isDigit) && words[2].contains(UInt8(ascii: ":"))
    }

    private static let wordsOfNodes: [StaticString] = [
        "-TRYAGAIN Multiple keys request during rehashing of slot\r\n", "-CLUSTERDOWN The cluster is down\r\n",
        "-CLUSTERDOWN Hash slot not served\r\n", "-CLUSTERDOWN The cluster is down and only accepts read commands\r\n",
    ]

    /// Returns whether `reply` refuses a write for lack of replicas (`min-replicas-to-write`). A newly promoted master has none
    /// for a moment. The proxy's own refusal is final, because the write has had its time.
    public static func wantsReplicas(_ reply: Span<UInt8>) -> Bool {
        reply.begins(with: "-NOREPLICAS ") && !reply.extracting(droppingFirst: 1).begins(with: WriteRefusal.noReplicaCause)
    }

    /// Returns whether `reply` ended a blocking command because the server became a replica: nothing was taken, and the server
    /// closes the connection. After CLIENT UNBLOCK, the text is different.
    public static func isForcedUnblocking(_ reply: Span<UInt8>) -> Bool { reply.begins(with: "-UNBLOCKED force unblock") }

    /// Returns whether `reply` ended a blocking command early, for whatever reason: nothing was taken.
    public static func isUnblocking(_ reply: Span<UInt8>) -> Bool { reply.begins(with: "-UNBLOCKED ") }
}
