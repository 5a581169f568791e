import Forwarding
import RESP
import Routing

/// Replies that no node gives, in Redis's own words where it has some.
public enum ClusterReply {
    public static let unknownKeys = Array(
        "-ERR COMMAND INFO does not tell the keys of this command, so no route can take it; the command was not executed\r\n".utf8)
    /// Returns a text for people: a bulk string, or a verbatim string in RESP3.
    public static func text(_ text: [UInt8], protocolVersion: Int) -> [UInt8] {
        Array((protocolVersion == 3 ? "=\(text.count + 4)\r\ntxt:" : "$\(text.count)\r\n").utf8) + text + Array("\r\n".utf8)
    }

    static let ok = LocalReply.ok
    static let queued = TransactionStep.queued
    static let nullArray = Array("*-1\r\n".utf8)
    static let crossSlot = Array("-CROSSSLOT Keys in request don't hash to the same slot\r\n".utf8)
    static let crossRoute = Array("-CROSSROUTE Keys of this command are in different pools; it was not executed\r\n".utf8)
    static let beyondHashTag = Array("-ERR this command would change more than the keys with the hash_tag; it was not executed\r\n".utf8)
    static let crossingMoves = Array(
        "-ERR cursor may have missed keys: masters both give and get slots; start again at 0 when they are done\r\n".utf8)
    public static let noRoute = Array("-ERR no route leads this key to a pool; the command was not executed\r\n".utf8)
    static let noReplica = Array("-NOREPLICA no replica can answer, and reads may not go to the master; the command was not executed\r\n".utf8)
    static let aborted = Array("-EXECABORT Transaction discarded because of previous errors.\r\n".utf8)
    static let abortedByReload = Array("-EXECABORT a reload has led the keys of this transaction apart; nothing of it was executed\r\n".utf8)
    static let transactionTooLarge = Array("-ERR the commands of this transaction take more than 1 GB\r\n".utf8)
    static let notInMulti = Array("-ERR Command not allowed inside a transaction\r\n".utf8)
    static let wholeInMulti = Array("-ERR this command concerns all masters of the cluster, and a transaction runs on one\r\n".utf8)

    static let poolsInMulti = Array("-ERR this command concerns several pools, and a transaction runs in one\r\n".utf8)
    static let connectionInMulti = Array(
        "-ERR this command concerns the client's connection, and a transaction runs on a connection of the proxy\r\n".utf8)

    static let asking = CommandWriter.encode("ASKING")
}

extension ShardMap {
    /// Returns the error for keys that must be together, and are in these two slots.
    func refusal(ofSlots one: Int, _ other: Int) -> [UInt8] {
        pool(ofSlot: one) == pool(ofSlot: other) ? ClusterReply.crossSlot : ClusterReply.crossRoute
    }

    /// Returns what a request fails with that has found no master for `slot`.
    public func noMaster(for slot: Int = -1) -> RequestFailure { cluster(ofSlot: slot) == nil ? .noMasterInPool : .noMasterInCluster }
}

extension Plan.Refusal {
    var reply: [UInt8] {
        switch self {
        case .noRoute: ClusterReply.noRoute
        case .crossRoute: ClusterReply.crossRoute
        case .beyondHashTag: ClusterReply.beyondHashTag
        case .command(let reply): Array(reply.utf8)
        }
    }
}
