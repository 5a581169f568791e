import Diagnosis
import Observability
import Rendering
import Sentinel
import Watch

/// The state of the watch as JSON, for programs.
enum StatusPage {
    static func json(_ control: ControlPlane) -> String {
        var output: [UInt8] = []
        appendMasters(control, to: &output)
        output.append(utf8: ",\"findings\":\(FindingText.json(control.health.findings))}\n")
        return String(decoding: output, as: UTF8.self)
    }

    /// Returns the same, with everything that the status page shows.
    static func json(_ control: ControlPlane, _ facts: StatusFacts) -> String {
        var output: [UInt8] = []
        appendMasters(control, to: &output)
        output.append(utf8: ",\"findings\":\(FindingText.json(facts.findings))")
        output.append(utf8: ",\"state\":\"\(facts.state.rawValue)\",\"state_text\":")
        JSONString.append(facts.stateText, to: &output)
        output.append(utf8: ",\"version\":")
        JSONString.append(facts.version, to: &output)
        let (connections, pools) = (facts.counters.connections, facts.counters.allPools)
        output.append(utf8: ",\"connections\":{\"resp\":\(connections[.resp]),\"http\":\(connections[.http])")
        output.append(utf8: ",\"upstream\":\(pools.links),\"waiting\":\(pools.clientsWaiting)}")
        output.append(utf8: ",\"traffic_step_ms\":\(TrafficHistory.stepMilliseconds),\"traffic\":[")
        for (index, step) in facts.history.steps.enumerated() {
            let latency = step.latencyMicroseconds.map(String.init) ?? "null"
            output.append(utf8: "\(index > 0 ? "," : ""){\"commands\":\(step.commands),\"errors\":\(step.errors),\"latency_us\":\(latency)}")
        }
        output.append(utf8: "],\"problems\":[")
        for (index, line) in facts.problems.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            output.append(utf8: "{\"at_ms\":\(line.atMilliseconds),\"count\":\(line.count),\"text\":")
            JSONString.append(line.text, to: &output)
            output.append(UInt8(ascii: "}"))
        }
        output.append(UInt8(ascii: "]"))
        for table in facts.report.tables { append(table, to: &output) }
        output.append(utf8: ",\"configuration\":")
        JSONString.append(facts.configuration, to: &output)
        output.append(utf8: "}\n")
        return String(decoding: output, as: UTF8.self)
    }

    private static func append(_ table: ReportTable, to output: inout [UInt8]) {
        output.append(utf8: ",\"\(table.id)\":[")
        for (index, row) in table.rows.enumerated() {
            for (place, cell) in row.enumerated() {
                output.append(utf8: "\(place > 0 ? "," : index > 0 ? ",{" : "{")\"\(table.columns[place].id)\":")
                switch cell {
                case .text(let text?), .code(let text?): JSONString.append(text, to: &output)
                case .count(let number?), .bytes(let number?), .microseconds(let number?), .percent(let number), .moment(let number):
                    output.append(utf8: "\(number)")
                default: output.append(utf8: "null")
                }
            }
            output.append(UInt8(ascii: "}"))
        }
        output.append(UInt8(ascii: "]"))
    }

    private static func appendMasters(_ control: ControlPlane, to output: inout [UInt8]) {
        output.append(utf8: "{\"ready\":\(Readiness.problem(control) == nil),\"masters\":[")
        for (index, pool) in control.pools.current.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            append(pool.watch.topology, isAnswering: pool.isAnswering, failovers: pool.failovers, to: &output)
            append(control.pools.writeFacts(of: pool), pool.context.losses, to: &output)
            if let cluster = control.cluster(of: pool) { append(cluster, to: &output) }
            output.append(UInt8(ascii: "}"))
        }
        output.append(utf8: "]")
    }

    private static func append(_ topology: Topology, isAnswering: Bool, failovers: [FailoverRecord], to output: inout [UInt8]) {
        func member(_ name: String, _ text: String?) {
            output.append(utf8: ",\"\(name)\":")
            if let text { JSONString.append(text, to: &output) } else { output.append(utf8: "null") }
        }
        output.append(utf8: "{\"generation\":\(topology.generation)")
        member("name", topology.masterName)
        member("master", topology.master?.endpoint.description)
        output.append(utf8: ",\"epoch\":\(topology.master?.epoch ?? 0),\"since_ms\":\(topology.sinceMilliseconds)")
        member("state", topology.masterState == .unknown ? nil : topology.masterState.name)
        if case .unavailable(let reason) = topology.availability { member("unavailable", reason) }
        output.append(utf8: ",\"answering\":\(isAnswering),\"quorum\":\(topology.hasQuorum),\"majority\":\(topology.majority)")
        output.append(utf8: ",\"replicas\":[")
        for (index, replica) in topology.replicas.enumerated() {
            output.append(utf8: index > 0 ? ",{" : "{")
            output.append(
                utf8: "\"online\":\(replica.isOnline),\"answering\":\(replica.isAnswering),\"offset\":\(replica.offset?.description ?? "null")")
            output.append(utf8: ",\"lag_bytes\":\(replica.lagBytes.map(String.init) ?? "null")")
            member("address", replica.endpoint.description)
            member("flags", replica.flags.joined(separator: ","))
            output.append(UInt8(ascii: "}"))
        }
        output.append(utf8: "],\"paused\":\(topology.isPaused),\"failovers\":[")
        for (index, record) in failovers.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            append(record, to: &output)
        }
        output.append(utf8: "],\"sentinels\":[")
        for (index, sentinel) in topology.sentinels.enumerated() {
            output.append(utf8: index > 0 ? ",{" : "{")
            output.append(
                utf8: "\"answering\":\(sentinel.isAnswering),\"subscribed\":\(sentinel.isSubscribed),\"contradicting\":\(sentinel.isContradicting)")
            output.append(utf8: ",\"epoch\":\(sentinel.claim.map { String($0.epoch) } ?? "null")")
            member("id", sentinel.id.text)
            member("address", sentinel.endpoint.description)
            member("claim", sentinel.claim?.endpoint.description)
            member("last_event", sentinel.lastEvent)
            output.append(UInt8(ascii: "}"))
        }
        output.append(utf8: "]")
    }

    private static func append(_ writes: [WriteFacts], _ losses: WriteLosses, to output: inout [UInt8]) {
        func quoted(_ texts: [String]) -> String {
            texts.map { text in
                var bytes: [UInt8] = []
                JSONString.append(text, to: &bytes)
                return String(decoding: bytes, as: UTF8.self)
            }.joined(separator: ",")
        }
        let confirmed = writes.map {
            "{\"master\":\(quoted([$0.master])),\"replicas_in_step\":[\(quoted($0.replicasInStep))],\"concerns\":[\(quoted($0.concerns.map(\.text)))]}"
        }
        let lost = losses.last.map {
            "{\"master\":\(quoted([$0.master])),\"bytes\":\($0.bytes),\"since_ms\":\($0.sinceMilliseconds),\"at_ms\":\($0.atMilliseconds)}"
        }
        output.append(utf8: ",\"confirmed_writes\":[\(confirmed.joined(separator: ","))],\"lost_writes\":[\(lost.joined(separator: ","))]")
    }

    private static func append(_ cluster: ClusterState, to output: inout [UInt8]) {
        output.append(utf8: ",\"unserved_slots\":\(cluster.unservedSlotCount),\"shards\":[")
        for (index, shard) in cluster.shards.enumerated() {
            output.append(utf8: "\(index > 0 ? "," : ""){\"master\":")
            JSONString.append(shard.address, to: &output)
            output.append(utf8: ",\"state\":\"\(shard.state)\"")
            output.append(utf8: ",\"answering\":\(shard.isAnswering),\"epoch\":\(shard.epoch),\"links\":\(shard.linkCount),\"slots\":[")
            output.append(utf8: shard.slots.map { "[\($0.lowerBound),\($0.upperBound)]" }.joined(separator: ","))
            output.append(utf8: "],\"replicas\":[")
            for (index, replica) in shard.replicas.enumerated() {
                output.append(utf8: "\(index > 0 ? "," : ""){\"address\":")
                JSONString.append(replica.address, to: &output)
                output.append(utf8: ",\"answering\":\(replica.isOnline)}")
            }
            output.append(utf8: "]}")
        }
        output.append(UInt8(ascii: "]"))
    }

    private static func append(_ record: FailoverRecord, to output: inout [UInt8]) {
        func member(_ name: String, _ text: String?) {
            output.append(utf8: ",\"\(name)\":")
            if let text { JSONString.append(text, to: &output) } else { output.append(utf8: "null") }
        }
        output.append(utf8: "{\"number\":\(record.number),\"began_ms\":\(record.beganAtMilliseconds)")
        if let slots = record.slots { member("slots", slots) }
        member("old", record.oldMaster)
        member("new", record.newMaster)
        if let lead = record.lead {
            member("leader", lead.leader)
            member("not_led_because", lead.reason)
        }
        output.append(utf8: ",\"switched_after_ms\":\(record.switchedAfterMilliseconds.map(String.init) ?? "null")")
        output.append(utf8: ",\"links_cut\":\(record.linksCut),\"clients_held\":\(record.clientsHeld),\"run_again\":\(record.requestsRunAgain)")
        output.append(
            utf8: ",\"refused\":\(record.requestsRefused),\"unknown\":\(record.outcomesUnknown),\"dropped_entries\":\(record.droppedEntries)")
        output.append(utf8: ",\"lost_bytes\":\(record.lostBytes),\"events\":[")
        for (index, entry) in record.entries.enumerated() {
            output.append(utf8: "\(index > 0 ? "," : ""){\"ms\":\(entry.milliseconds)")
            member("source", entry.source)
            member("text", entry.text)
            output.append(UInt8(ascii: "}"))
        }
        output.append(utf8: "]}")
    }
}
