import Bytes
import RESP

/// Answers one client of a ``ModelRedis``: lists, transactions, markers, and what a watch asks.
/// Replies as such are judged on real Redis.
struct RedisCommands {
    private static let loading = ReplyValue.error("LOADING Redis is loading the dataset in memory")
    private static let readOnly = ReplyValue.error("READONLY You can't write against a read only replica.")
    private static let wrongPassword = ReplyValue.error("WRONGPASS invalid username-password pair or user is disabled.")
    private static let busy = ReplyValue.error("BUSY Redis is busy running a script.")
    private static let allowedWhileBusy: Set = ["SCRIPT", "AUTH", "HELLO", "MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH"]
    private static let needsData: Set = ["LLEN", "LINDEX", "XREAD", "PING", "PEXPIRETIME", "WAIT", "EXISTS", "EVAL_RO", "REPLICAOF"]
    private static let writes: Set = ["RPUSH", "BLPOP", "SET", "PEXPIRE", "PEXPIREAT", "ZADD", "ZREM", "ZREMRANGEBYSCORE"]

    let server: ModelRedis
    let connection: ModelConnection

    func answer(_ words: [String]) {
        let name = words[0].uppercased()
        guard !server.isPaused else { return server.postpone(connection) { answer(words) } }
        guard !isPostponed(name) else { return block(until: { !isPostponed(name) }, then: { answer(words) }) }
        server.commandCounts[
            ["CLUSTER", "CLIENT", "INFO"].contains(name) ? words.prefix(2).joined(separator: " ").uppercased() : name, default: 0] += 1
        if name == "UNSUBSCRIBE" { return connection.unsubscribe(from: words.dropFirst()) }
        if name == "SUBSCRIBE" {
            let due = server.network.timeline.now + (server.subscriptionDelays[words[1]] ?? 0)
            return block(until: { server.network.timeline.now >= due }, then: { connection.subscribe(to: words.dropFirst()) })
        }
        let read = { [server, isMaster = server.isMaster, now = server.network.timeline.now, reader = connection.end.peer?.host] in
            if name == "ROLE" { server.roleWasRead(isMaster, now, reader) }
        }
        if let refusal = words == [words[0]] && name == "ECHO" ? .error("ERR wrong number of arguments") : refusal(of: name) {
            connection.hasTransactionFailed = connection.transaction != nil
            return connection.send(refusal, read: read)
        }
        if connection.transaction != nil, name != "EXEC", name != "DISCARD" {
            connection.transaction?.append(words)
            return connection.send(.simpleString("QUEUED"))
        }
        if name == "WAIT", server.isMaster { return awaitReplicas(count: Int(words[1]) ?? 0, milliseconds: Int(words[2]) ?? 0) }
        if name == "BLPOP", words.count == 5 { return awaitData(for: Int(words[3]) ?? 0) { run(["RPUSH", words[1], words[2]]) } }
        if name == "XREAD" { return awaitData(for: Int(words[2]) ?? 0) { .null } }
        connection.send(run(words), read: read)
    }

    /// Gives `reply` after so many milliseconds, and once another client could have written.
    private func awaitData(for milliseconds: Int, then reply: @escaping () -> ReplyValue) {
        var isOver = false
        connection.isBlocked = true
        connection.endWait = { [unowned connection] answer in
            isOver = true
            connection.endWait = nil
            connection.unblock { connection.send(answer) }
        }
        func look(after delay: Int) {
            server.process.after(delay) {
                guard !isOver, connection.isOpen else { return }
                let takesWrites = !server.isPaused && !server.isBusy && !isPostponed("RPUSH")
                guard takesWrites else { return look(after: 10) }
                let finish = connection.endWait
                finish?(reply())
            }
        }
        look(after: milliseconds)
    }

    private func isPostponed(_ name: String) -> Bool {
        let mayWrite =
            Self.writes.contains(name) || name == "EXEC" && connection.transaction?.contains { Self.writes.contains($0[0].uppercased()) } == true
        return mayWrite && (server.isShuttingDown || server.network.timeline.now < server.writesPausedUntil)
    }

    private func refusal(of name: String) -> ReplyValue? {
        if server.forbidden.contains(name) { return .error("NOPERM this user has no permissions to run that command") }
        if server.isBusy, !Self.allowedWhileBusy.contains(name) { return Self.busy }
        let isWrite = Self.writes.contains(name)
        if name == "RPUSH", !server.isLoading, let refusal = server.cluster?.refusal(ofWriteAt: server) { return refusal }
        if isWrite, !server.isMaster { return Self.readOnly }
        if isWrite, !server.isLoading, server.replicas.count < server.replicasMin { return .error("NOREPLICAS Not enough good replicas to write.") }
        if name == "EXISTS", !server.isMaster, server.source == nil, !server.servesStaleData { return .error("MASTERDOWN Link with MASTER is down") }
        return server.isLoading && (isWrite || Self.needsData.contains(name)) ? Self.loading : nil
    }

    /// Reads nothing more from the client until `condition` holds and `finish` has run.
    private func block(until condition: @escaping () -> Bool, then finish: @escaping () -> Void) {
        guard !condition() else { return finish() }
        connection.isBlocked = true
        server.process.after(1) {
            guard connection.isOpen else { return }
            guard condition() else { return block(until: condition, then: finish) }
            connection.unblock(after: finish)
        }
    }

    private func awaitReplicas(count: Int, milliseconds: Int) {
        let (goal, timeline) = (server.data.offset, server.network.timeline)
        let end = milliseconds > 0 ? timeline.now + milliseconds : .max
        let acknowledging = { server.replicas.count { $0.data.offset >= goal } }
        block(until: { acknowledging() >= count || timeline.now >= end }, then: { connection.send(.integer(Int64(acknowledging()))) })
    }

    private func runOnMarker(_ words: [String]) -> ReplyValue {
        let (name, key) = (words[0].uppercased(), words[1])
        let now = Int64(server.network.timeline.nowMicroseconds / 1000)
        if name == "PEXPIRETIME" { return .integer(server.data.expiries[key] ?? -2) }
        guard name == "SET" || server.data.expiries[key] != nil else { return .integer(0) }
        let time = (words.last.flatMap { Int64($0) } ?? 0) + (name == "PEXPIRE" || words.contains("PX") ? now : 0)
        server.data.expiries[key] = time > now ? time : nil
        server.changeCount += 1
        server.propagate(words.joined().utf8.count)
        return name == "SET" ? .ok : .integer(1)
    }

    private func runOnClients(_ words: [String]) -> ReplyValue {
        guard !server.forbidden.contains(words[1]) else { return .error("NOPERM this user has no permissions to run that command") }
        switch words[1] {
        case "ID": return .integer(Int64(connection.id))
        case "REPLY": connection.isSilent = words[2] == "OFF"
        case "UNBLOCK":
            let finish = server.openConnections.first { "\($0.id)" == words[2] }?.endWait
            finish?(words.last == "ERROR" ? .error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : .null)
            return .integer(finish == nil ? 0 : 1)
        case "UNPAUSE": server.writesPausedUntil = 0
        case "PAUSE" where words.last == "WRITE": server.writesPausedUntil = server.network.timeline.now + (Int(words[2]) ?? 0)
        case "PAUSE": server.pausedUntil = server.network.timeline.now + (Int(words[2]) ?? 0)
        case "KILL" where words.last == "NORMAL" || words.last == "PUBSUB":
            let killed = server.openConnections.filter { $0 !== connection && $0.channels.isEmpty == (words.last == "NORMAL") }
            for other in killed { other.end.close() }
            return .integer(Int64(killed.count))
        case "KILL" where words[2] == "TYPE":
            let replicas = server.replicas
            for replica in replicas { replica.dropLink() }
            return .integer(Int64(replicas.count))
        case "KILL":
            let killed = server.openConnections.filter { "\($0.id)" == words[3] }
            for other in killed { other.end.close() }
            return .integer(Int64(killed.count))
        case "NO-EVICT" where server.isBusyForOptions: return Self.busy
        case "NO-EVICT": connection.isExemptFromEviction = words[2] == "ON"
        case "SETNAME": break
        default: return .error("ERR unknown subcommand '\(words[1])'")
        }
        return .ok
    }

    private func run(_ words: [String]) -> ReplyValue {
        switch words[0].uppercased() {
        case "RPUSH":
            server.data.lists[words[1], default: []].append(words[2])
            server.propagate(words.prefix(3).joined().utf8.count)
            server.changeCount += 1
            server.wrote(words[2], connection)
            return .integer(Int64(length(of: words[1])))
        case "PUBLISH":
            let listeners = server.openConnections.filter { $0.channels.contains(words[1]) }
            for listener in listeners { listener.publish(words[2], on: words[1]) }
            return .integer(Int64(listeners.count))
        case "LLEN": return .integer(Int64(length(of: words[1])))
        case "LINDEX": return .bulk(server.data.lists[words[1]]?.last ?? "")
        case "AUTH":
            guard !server.formerPasswords.contains(words.last ?? "") else { return Self.wrongPassword }
            connection.logIn(as: words.count == 3 ? words[1] : "default")
        case "WATCH": connection.watched[words[1]] = connection.watched[words[1]] ?? list(words[1])
        case "UNWATCH": connection.watched = [:]
        case "MULTI": connection.transaction = []
        // These two take the place of a refused write on a subscriber's link.
        case "EVAL" where words.count > 3: return .error(words[3])
        case "EXEC" where words.count > 1:
            endTransaction()
            return .error("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command")
        // The only other script asks whether an error can hold a line end. Redis puts blanks in its place.
        case "EVAL": return .error("ERR user_script:1: Mastergate checks  +line ends")
        case "EXEC": return execute()
        case "DISCARD":
            guard connection.transaction != nil else { return .error("ERR DISCARD without MULTI") }
            endTransaction()
        case "PING": return connection.channels.isEmpty || connection.speaksRESP3 ? .simpleString("PONG") : .bulks(["pong", ""])
        case "ECHO": return .bulk(words[1])
        case "ROLE": return role
        case "INFO":
            connection.isOfWatch = true
            return .bulk(information)
        case "CONFIG":
            var settings = ["min-replicas-to-write": "\(server.replicasMin)", "replica-serve-stale-data": server.servesStaleData ? "yes" : "no"]
            settings["cluster-node-timeout"] = server.cluster?.nodeTimeoutMilliseconds.description
            return .bulks(settings[words.last ?? ""].map { [words[2], $0] } ?? [])
        case "REPLICAOF": server.follow(UInt16(words[2]).map { Endpoint(host: words[1], port: $0) }, keepingClients: true)
        case "EXISTS": return .integer(server.data.expiries[words[1]] == nil ? 0 : 1)
        // The only script that reads is the one that lists the markers.
        case "EVAL_RO": return .array(server.data.expiries.map { .array([.bulk($0.key), .integer($0.value)]) })
        case "SLOWLOG": return .array([])
        case "SET", "PEXPIRE", "PEXPIREAT", "PEXPIRETIME": return runOnMarker(words)
        // The index of markers, which only DBSIZE and RANDOMKEY need.
        case "ZADD", "ZREM", "ZREMRANGEBYSCORE": return .integer(0)
        case "CLIENT": return runOnClients(words.map { $0.uppercased() })
        case "HELLO":
            if words.count > 1 {
                connection.speaksRESP3 = words[1] == "3"
            }
            if words.count >= 5, words[2].uppercased() == "AUTH" {
                guard !server.formerPasswords.contains(words[4]) else { return Self.wrongPassword }
                connection.logIn(as: words[3])
            }
            let fields = ["server", "redis", "version", "7.0.15", "role", server.isMaster ? "master" : "replica", "id"]
            return .array(fields.map(ReplyValue.bulk) + [.integer(Int64(connection.id))])
        case "WAIT": return .error("ERR WAIT cannot be used with replica instances.")
        case "SCRIPT": server.busyUntil = 0
        case "CLUSTER":
            guard let cluster = server.cluster else { return .error("ERR This instance has cluster support disabled") }
            return words[1] == "FAILOVER" ? cluster.failOver(at: server, isForced: words.last == "FORCE") : .bulk(cluster.map(at: server))
        case "SELECT", "READONLY": break
        default: return .error("ERR unknown command '\(words[0])'")
        }
        return .ok
    }

    private func list(_ key: String) -> [String] { server.data.lists[key] ?? [] }
    private func length(of key: String) -> Int { list(key).count }

    private func execute() -> ReplyValue {
        guard let commands = connection.transaction else { return .error("ERR EXEC without MULTI") }
        defer { endTransaction() }
        if connection.hasTransactionFailed { return .error("EXECABORT Transaction discarded because of previous errors.") }
        if case .error(let text)? = commands.lazy.compactMap({ refusal(of: $0[0].uppercased()) }).first {
            return .error("EXECABORT Transaction discarded because of: \(text)")
        }
        guard connection.watched.allSatisfy({ list($0.key) == $0.value }) else { return .null }
        return .array(commands.map(run))
    }

    private func endTransaction() {
        connection.transaction = nil
        connection.hasTransactionFailed = false
        connection.watched = [:]
    }

    private var role: ReplyValue {
        let offset = ReplyValue.integer(Int64(server.data.offset))
        guard let master = server.master else {
            guard server.tellsOffset else { return .bulks(["master"]) }
            return .array([.bulk("master"), offset, .array(server.replicas.map { .bulks([$0.endpoint.host, "\($0.port)", "\($0.data.offset)"]) })])
        }
        return .array([
            .bulk("slave"), .bulk(master.host), .integer(Int64(master.port)), .bulk(server.source == nil ? "connect" : "connected"), offset,
        ])
    }

    /// All sections, whichever were asked for.
    private var information: String {
        let (data, now) = (server.data, server.network.timeline.now)
        var lines = [
            "redis_version:7.0.15", "redis_mode:standalone", "run_id:\(server.runID)", "uptime_in_seconds:\((now - server.startedAt) / 1000)",
            "loading:\(server.isLoading ? 1 : 0)", "role:\(server.isMaster ? "master" : "slave")",
            "aof_enabled:\(server.hasAppendOnlyFile && !server.isLoading ? 1 : 0)", "evicted_keys:0",
            "rdb_changes_since_last_save:\(server.changeCount)",
        ]
        lines.append("config_file:\(server.hasConfigurationFile ? "redis.conf" : "")")
        if server.replicasMin > 0 { lines.append("min_slaves_good_slaves:\(server.replicas.count)") }
        if server.isShuttingDown { lines.append("shutdown_in_milliseconds:10000") }
        if let master = server.master {
            lines += ["master_host:\(master.host)", "master_port:\(master.port)", "master_link_status:\(server.source == nil ? "down" : "up")"]
            lines += ["slave_repl_offset:\(data.offset)", "slave_priority:\(server.priority)"]
            if server.source == nil { lines.append("master_link_down_since_seconds:\(server.linkDownSince.map { (now - $0) / 1000 } ?? -1)") }
        }
        let replicas = server.listedReplicas
        lines.append("connected_slaves:\(replicas.count)")
        for (index, (endpoint, offset, lagSeconds)) in replicas.enumerated() {
            lines.append("slave\(index):ip=\(endpoint.host),port=\(endpoint.port),state=online,offset=\(offset),lag=\(lagSeconds)")
        }
        lines += ["master_replid:\(data.historyID)", "master_replid2:\(data.former?.id ?? String(repeating: "0", count: 40))"]
        if server.tellsOffset { lines.append("master_repl_offset:\(data.offset)") }
        lines.append("second_repl_offset:\(data.former.map { $0.offset + 1 } ?? -1)")
        if !data.lists.isEmpty { lines.append("db0:keys=\(data.lists.count),expires=0,avg_ttl=0") }
        return lines.map { $0 + "\r\n" }.joined()
    }
}
