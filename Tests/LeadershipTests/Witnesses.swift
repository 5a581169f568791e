import Bytes
import RESP
import Sentinel
import Servers

@testable import Leadership

let master = MasterClaim(Endpoint(host: "10.0.1.1", port: 6379), epoch: 4)
let position = StreamPosition(historyID: "stream", offset: 100)

func endpoint(_ number: Int) -> Endpoint { Endpoint(host: "10.0.1.\(number)", port: 6379) }

private func bulk(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }
private func record(_ fields: [String: String]) -> ReplyValue { .array(fields.flatMap { [bulk($0.key), bulk($0.value)] }) }

func voteReply(_ epoch: Int) -> ReplyValue { .array([.integer(0), bulk("*"), .integer(Int64(epoch))]) }

/// A sentinel that has just lost the master.
struct Witness {
    let number: Int
    var groupSize = 3
    var fields = ["flags": "master,disconnected", "config-epoch": "4", "quorum": "2", "down-after-milliseconds": "5000", "parallel-syncs": "1"]
    var named = master.endpoint
    var information = "redis_version:7.0.15\r\nredis_mode:sentinel\r\nsentinel_tilt:0\r\n"
    var missed: Set<Int> = []
    var vote = voteReply(4)

    var testimony: SentinelTestimony {
        let own = fields.merging(["name": "mymaster", "ip": named.host, "port": "6379"]) { $1 }
        let replicas = (2...4).map { record(["ip": endpoint($0).host, "port": "6379", "flags": missed.contains($0) ? "slave,s_down" : "slave"]) }
        let peers = (0..<groupSize).filter { $0 != number }.map { record(["ip": "10.0.2.\($0)", "port": "26379", "runid": "s\($0)"]) }
        let replies = [record(own), .array([bulk(named.host), bulk("6379")]), .array(replicas), .array(peers), bulk(information), vote, .integer(1)]
        let address = Endpoint(host: "10.0.2.\(number)", port: 26379)
        return SentinelTestimony(replies, by: SentinelID("s\(number)"), runID: "s\(number)", at: address) { $0 }!
    }
}

func replica(_ number: Int, offset: Int = 100, priority: Int = 100, history: String = "stream", link: String = "down") -> ReplicaTestimony {
    let text = "role:slave\nmaster_replid:\(history)\nslave_repl_offset:\(offset)\nmaster_link_status:\(link)"
    var testimony = ReplicaTestimony(endpoint(number), id: "r\(number)", replicationReport(text)!)
    testimony.priority = priority
    return testimony
}

func promoted(_ number: Int, at offset: UInt64 = 100) -> ReplicaTestimony {
    let text = "role:master\nmaster_replid:next\nmaster_replid2:stream\nmaster_repl_offset:500"
    var testimony = ReplicaTestimony(endpoint(number), id: "r\(number)", replicationReport(text)!)
    testimony.formerOffset = offset
    return testimony
}

/// All that is asked after the end of a master's process. As it stands, a failover is led.
struct Scene {
    var sentinels = (0..<3).map { Witness(number: $0) }
    var replicas = [replica(2), replica(3)]
    var silent: Set<Endpoint> = []
    var probe = FailoverEvidence.Master.refuses
    var isPaused = false
    var replicaCountForWrites = 0

    var panel: SentinelPanel {
        var panel = SentinelPanel(on: master, majority: 2)
        panel.testimonies = sentinels.map(\.testimony)
        return panel
    }

    var evidence: FailoverEvidence {
        var evidence = FailoverEvidence(.sentinels(panel))
        evidence.master = probe
        evidence.replicas = replicas
        evidence.silentReplicas = silent
        evidence.isPaused = isPaused
        evidence.replicaCountForWrites = replicaCountForWrites
        return evidence
    }
}

extension FailoverLead.Action {
    var summary: String {
        switch self {
        case .examine(let scope, _): "examine \(scope)"
        case .requestVotes(let sentinels, let epoch): "vote \(sentinels.map(\.id.text).joined(separator: " ")) in \(epoch)"
        case .stopWrites: "stop writes"
        case .promote(let successor, let followers): "promote \(([successor] + followers).map(\.host).joined(separator: " "))"
        case .announce(let announcement): "announce \(announcement.claim)"
        case .nominate(let replica, let isForced): "nominate \(replica.host)\(isForced ? " by force" : "")"
        case .leave(let obstacle): "leave \(obstacle.kind.rawValue)"
        }
    }
}

func replicationReport(_ text: String) -> ReplicationReport? { ServerInformation(.bulkString(Array(text.utf8))).replication }
