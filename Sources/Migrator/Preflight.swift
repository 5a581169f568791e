import EventLoop
import Migration
import RESP
import Servers

/// The checks before the first write at the target.
struct Preflight {
    /// Expiry times are absolute, so keys would expire earlier or later by as much.
    static let clockDifferenceMillisecondsMax = 1000

    let source: Source
    let target: Target

    static func requireVersion(of link: ServerLink) throws {
        let server = try link.information("server")
        guard server.majorVersion < 7 else { return }
        throw Obstacle(
            "\(link.title) is Redis \(server["redis_version:"] ?? ""), and a migration needs 7.0 or later; upgrade it by native replication")
    }

    func check() throws {
        let fields = try source.link.information("server", "cluster", "keyspace")
        try requireFence(fields)
        let sourceClock = try clockOffset(of: source.link)
        for master in target.masters {
            guard try master.information("server")["run_id:"] != fields["run_id:"] else {
                throw Obstacle("\(master.title) is the source itself; name other servers in moves_to")
            }
            let clock = try clockOffset(of: master)
            let difference = max(clock.lowerBound - sourceClock.upperBound, sourceClock.lowerBound - clock.upperBound)
            guard difference <= Self.clockDifferenceMillisecondsMax else {
                throw Obstacle("the clocks of \(source.title) and \(master.title) differ by \(difference) ms, so keys would expire wrongly; set them")
            }
        }
        for database in fields.keyCounts.keys.sorted() { try target.requireDatabase(database) }
    }

    func requireEmptyTarget() throws {
        guard let key = try target.anyKey(afterEachPage: source.keepAlive) else { return }
        throw Obstacle("\(target.title) is not empty: it has the key \(key); empty it, or use a new hash_tag")
    }

    func requireConfigurationFile() throws {
        if try source.link.information("server")["config_file:"] ?? "" == "" { throw fenceWouldNotLast("has no configuration file") }
    }

    /// Only an attempt shows whether the server may write its file.
    func rewriteConfigurationFile() throws {
        if let text = try source.link.attempt(["CONFIG", "REWRITE"]).errorText { throw fenceWouldNotLast("refuses CONFIG REWRITE (\(text))") }
    }

    private func fenceWouldNotLast(_ reason: String) -> Obstacle {
        Obstacle(
            "\(source.title) \(reason), so it would accept writes again if it restarted after the cutover; "
                + "give it a file that it may write, or keep it from restarting and add --fence-until-restart")
    }

    /// An error within the fence's transaction would undo nothing, so whatever can be known is asked before.
    private func requireFence(_ fields: ServerInformation) throws {
        guard fields["cluster_enabled:"] != "1" else { throw Obstacle("\(source.title) is a node of a cluster; only a single master can be moved") }
        _ = try source.transaction(SourceFence.commands + [["CLIENT", "PAUSE", "0", "WRITE"], ["CLIENT", "UNPAUSE"]], end: "DISCARD").get()
        try source.sentinels?.requireAll()
        if source.sentinels == nil, try source.link.call("PUBSUB", "NUMSUB", "__sentinel__:hello").items.last != .integer(0) {
            throw Obstacle("sentinels watch \(source.title), and would replace it after the cutover; give its pool sentinel.addresses")
        }
    }

    /// Returns the bounds of how far the server's clock is ahead of the monotonic one, in milliseconds.
    private func clockOffset(of link: ServerLink) throws -> ClosedRange<Int> {
        let askedAt = MonotonicClock.nowMilliseconds()
        let time = try link.time()
        return (time - MonotonicClock.nowMilliseconds())...(time - askedAt)
    }
}
