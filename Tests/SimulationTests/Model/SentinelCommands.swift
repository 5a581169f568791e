import Bytes
import RESP
import Sentinel

/// Answers one client of a ``ModelSentinel``.
struct SentinelCommands {
    let sentinel: ModelSentinel
    let connection: ModelConnection

    func answer(_ words: [String]) {
        sentinel.commandCount += 1
        guard sentinel.forbidden.isDisjoint(with: words.prefix(2)) else { return connection.send(.error("NOPERM no permissions")) }
        switch words[0].uppercased() {
        case "SUBSCRIBE": connection.subscribe(to: words.dropFirst())
        case "PING": connection.send(connection.channels.isEmpty ? .simpleString("PONG") : .bulks(["pong", ""]))
        case "CLIENT": connection.send(.ok)
        case "INFO":
            let state = "run_id:\(sentinel.processID)\r\nsentinel_tilt:\(sentinel.isInTilt ? 1 : 0)\r\n"
            connection.send(.bulk("redis_version:7.0.15\r\nredis_mode:sentinel\r\n" + state))
        case "PUBLISH":
            if words[2].isEmpty { connection.testimonies.insert(connection.reportCount) }
            sentinel.helloReceived(words[2])
            connection.send(.integer(1))
        case "SENTINEL" where words[1] == "IS-MASTER-DOWN-BY-ADDR":
            let isAboutMaster = words[2] == sentinel.spelling(of: sentinel.master)
            if isAboutMaster { sentinel.requestVote(for: words[5], epoch: Int(words[4]) ?? 0) }
            connection.send(.array([.integer(0), .bulk("*"), .integer(isAboutMaster ? Int64(sentinel.votedEpoch) : 0)]))
        case "SENTINEL": answer(subcommand: words[1].uppercased())
        default: connection.send(.error("ERR unknown command '\(words[0])'"))
        }
    }

    private func answer(subcommand: String) {
        if subcommand == "MASTER" { connection.toldEpoch = sentinel.claim.epoch }
        if subcommand == "GET-MASTER-ADDR-BY-NAME" { connection.toldMaster = sentinel.claim.endpoint }
        let told = connection.toldMaster.map { MasterClaim($0, epoch: connection.toldEpoch) }
        // A watch asks for the peers last.
        guard subcommand == "SENTINELS", let told else { return connection.send(reply(to: subcommand)) }
        connection.reportCount += 1
        let (number, now, reader) = (connection.reportCount, sentinel.network.timeline.now, connection.end.peer?.host)
        connection.send(reply(to: subcommand)) { [sentinel, connection] in
            if connection.testimonies.remove(number) == nil { sentinel.reportWasRead(told, now, reader) }
        }
    }

    private func reply(to subcommand: String) -> ReplyValue {
        switch subcommand {
        case "MYID": .bulk(sentinel.runID)
        case "MASTER": master
        case "GET-MASTER-ADDR-BY-NAME": .bulks([sentinel.spelling(of: sentinel.claim.endpoint), "\(sentinel.claim.endpoint.port)"])
        case "REPLICAS": .array((sentinel.replicas + (sentinel.lie.map { [$0.endpoint] } ?? [])).map(replica))
        case "SENTINELS": .array(sentinel.peers.map(peer))
        case "FAILOVER": forceFailover()
        default: .error("ERR unknown subcommand '\(subcommand)'")
        }
    }

    private func forceFailover() -> ReplyValue {
        guard sentinel.failover == nil else { return .error("INPROG Failover already in progress") }
        guard ModelFailover.bestReplica(of: sentinel) != nil else { return .error("NOGOODSLAVE No suitable replica to promote") }
        sentinel.beginFailover(isForced: true)
        return .ok
    }

    private func fields(of endpoint: Endpoint, flags: [String]) -> [(String, String)] {
        let server = sentinel.server(at: endpoint)
        let isConnecting = sentinel.isConnecting(to: endpoint)
        let allFlags = (sentinel.isDown(endpoint) ? ["s_down"] : []) + flags + (server == nil && !isConnecting ? ["disconnected"] : [])
        return [
            ("ip", sentinel.spelling(of: endpoint)), ("port", "\(endpoint.port)"), ("runid", isConnecting ? "" : server?.runID ?? "unknown"),
            ("flags", allFlags.joined(separator: ",")),
            ("last-ping-sent", server == nil ? "\(sentinel.silence(of: endpoint))" : "0"),
            ("last-ok-ping-reply", "\(sentinel.silence(of: endpoint))"),
            ("down-after-milliseconds", "\(sentinel.downAfterMilliseconds)"),
        ]
    }

    private var master: ReplyValue {
        let flags = (sentinel.isObjectivelyDown ? ["o_down"] : []) + ["master"] + (sentinel.failover == nil ? [] : ["failover_in_progress"])
        let own = [("name", ModelSentinel.masterName), ("config-epoch", "\(sentinel.claim.epoch)"), ("quorum", "\(sentinel.quorum)")]
        let limits = [("parallel-syncs", "1"), ("failover-timeout", "\(sentinel.failoverTimeoutMilliseconds)")]
        return .record(own + limits + [("num-other-sentinels", "\(sentinel.peers.count)")] + fields(of: sentinel.master, flags: flags))
    }

    private func replica(_ endpoint: Endpoint) -> ReplyValue {
        let server = sentinel.server(at: endpoint)
        let own = [
            ("master-link-status", server?.source == nil ? "err" : "ok"), ("slave-priority", "\(server?.priority ?? 100)"),
            ("slave-repl-offset", "\(server?.offsetAsReplica ?? 0)"), ("master-link-down-time", "\(server?.linkDownMilliseconds ?? 0)"),
        ]
        return .record(fields(of: endpoint, flags: ["slave"] + (sentinel.failover?.awaits(endpoint) == true ? ["reconf_inprog"] : [])) + own)
    }

    private func peer(_ peer: ModelSentinel) -> ReplyValue {
        let flags = sentinel.reaches(peer) ? "sentinel" : "s_down,sentinel,disconnected"
        return .record([("ip", peer.endpoint.host), ("port", "\(peer.port)"), ("runid", peer.runID), ("flags", flags)])
    }
}
