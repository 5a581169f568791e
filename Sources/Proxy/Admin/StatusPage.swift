import Diagnosis
import Observability
import Sentinel
import Watch

/// The state of the watch as JSON, for programs.
enum StatusPage {
    static func json(_ control: ControlPlane) -> String { summary(control, control.health.findings).line }

    /// Returns the same, with everything that the status page shows.
    static func json(_ control: ControlPlane, _ facts: StatusFacts) -> String {
        let (clients, pools) = (facts.counters.connections, facts.counters.allPools)
        let connections: JSONObject = ["resp": clients[.resp], "http": clients[.http], "upstream": pools.links, "waiting": pools.clientsWaiting]
        let traffic: [JSONObject] = facts.history.steps.map { ["commands": $0.commands, "errors": $0.errors, "latency_us": $0.latencyMicroseconds] }
        let problems: [JSONObject] = facts.problems.map { ["at_ms": $0.atMilliseconds, "count": $0.count, "text": $0.text] }
        var page: JSONObject = summary(control, facts.findings)
        page.add([
            "state": facts.state.rawValue, "state_text": facts.stateText, "version": facts.version, "connections": connections,
            "traffic_step_ms": TrafficHistory.stepMilliseconds, "traffic": traffic, "problems": problems, "configuration": facts.configuration,
            "former_processes": facts.formerProcesses,
        ])
        for table in facts.report.tables {
            page.members[table.id] = table.rows.map { JSONObject(zip(table.columns, $0).map { ($0.id, value(of: $1)) }) }
        }
        return page.line
    }

    private static func value(of cell: ReportTable.Cell) -> any Encodable {
        switch cell {
        case .text(let text), .code(let text): text
        case .count(let number), .bytes(let number), .microseconds(let number): number
        case .percent(let number), .moment(let number): number
        }
    }

    private static func summary(_ control: ControlPlane, _ findings: [Finding]) -> JSONObject {
        let masters: [JSONObject] = control.pools.current.map { pool in
            var master: JSONObject = object(pool.watch.topology)
            master.add(["answering": pool.isAnswering, "failovers": pool.failovers.map(object)])
            master.add(object(control.pools.writeFacts(of: pool), pool.context.losses))
            master.add(control.cluster(of: pool).map(object) ?? [:])
            return master
        }
        return ["ready": Readiness.problem(control) == nil, "masters": masters, "findings": findings.map(FindingText.json)]
    }

    private static func object(_ topology: Topology) -> JSONObject {
        let replicas: [JSONObject] = topology.replicas.map {
            [
                "address": $0.endpoint.description, "online": $0.isOnline, "answering": $0.isAnswering, "offset": $0.offset, "lag_bytes": $0.lagBytes,
                "flags": $0.flags.joined(separator: ","),
            ]
        }
        let sentinels: [JSONObject] = topology.sentinels.map {
            [
                "id": $0.id.text, "address": $0.endpoint.description, "answering": $0.isAnswering, "subscribed": $0.isSubscribed,
                "contradicting": $0.isContradicting, "epoch": $0.claim?.epoch, "claim": $0.claim?.endpoint.description, "last_event": $0.lastEvent,
            ]
        }
        let state: String? = topology.masterState == .unknown ? nil : topology.masterState.name
        var master: JSONObject = [
            "generation": topology.generation, "name": topology.masterName, "master": topology.master?.endpoint.description,
            "epoch": topology.master?.epoch ?? 0, "since_ms": topology.sinceMilliseconds, "state": state, "quorum": topology.hasQuorum,
            "majority": topology.majority, "paused": topology.isPaused, "replicas": replicas, "sentinels": sentinels,
        ]
        if case .unavailable(let reason) = topology.availability {
            master.add(["unavailable": reason])
        }
        return master
    }

    private static func object(_ writes: [WriteFacts], _ losses: WriteLosses) -> JSONObject {
        let confirmed: [JSONObject] = writes.map {
            ["master": $0.master, "replicas_in_step": $0.replicasInStep, "concerns": $0.concerns.map(\.text)]
        }
        let lost: [JSONObject] = losses.last.map {
            ["master": $0.master, "bytes": $0.bytes, "since_ms": $0.sinceMilliseconds, "at_ms": $0.atMilliseconds]
        }
        return ["confirmed_writes": confirmed, "lost_writes": lost]
    }

    private static func object(_ cluster: ClusterState) -> JSONObject {
        let shards: [JSONObject] = cluster.shards.map { shard in
            let replicas: [JSONObject] = shard.replicas.map { ["address": $0.address, "answering": $0.isOnline] }
            return [
                "master": shard.address, "state": "\(shard.state)", "answering": shard.isAnswering, "epoch": shard.epoch, "links": shard.linkCount,
                "slots": shard.slots.map { [$0.lowerBound, $0.upperBound] }, "replicas": replicas,
            ]
        }
        return ["unserved_slots": cluster.unservedSlotCount, "shards": shards]
    }

    private static func object(_ record: FailoverRecord) -> JSONObject {
        let events: [JSONObject] = record.entries.map { ["ms": $0.milliseconds, "source": $0.source, "text": $0.text] }
        var failover: JSONObject = [
            "number": record.number, "began_ms": record.beganAtMilliseconds, "old": record.oldMaster, "new": record.newMaster,
            "switched_after_ms": record.switchedAfterMilliseconds, "links_cut": record.linksCut, "clients_held": record.clientsHeld,
            "run_again": record.requestsRunAgain, "refused": record.requestsRefused, "unknown": record.outcomesUnknown,
            "dropped_entries": record.droppedEntries, "lost_bytes": record.lostBytes, "events": events,
        ]
        failover.add(record.slots.map { ["slots": $0] } ?? [:])
        failover.add(record.lead.map { ["leader": $0.leader, "not_led_because": $0.reason] } ?? [:])
        return failover
    }
}
