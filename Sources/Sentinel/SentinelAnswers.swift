import Bytes
import RESP

/// The protocol of a port that speaks to clients which know Sentinel alone: they ask where the master is, and are told the proxy's own address.
/// That never changes, so nothing is ever published. Pure.
///
/// Source: https://redis.io/docs/latest/develop/reference/sentinel-clients/
package struct SentinelAnswers {
    /// A master as clients see it.
    package struct Master: Sendable, Equatable {
        package var name: String
        /// The proxy's address for it.
        package var endpoint: Endpoint

        package init(name: String, endpoint: Endpoint) { (self.name, self.endpoint) = (name, endpoint) }
    }

    /// Most channels, and as many patterns, of one client, and the longest name of one.
    private static let subscriptionsMax = 100
    private static let nameBytesMax = 128

    private let id: String
    private var protocolVersion = 2
    private let needsPassword: Bool
    private var isAuthenticated: Bool
    private var clientName: [UInt8] = []
    private var channels: [[UInt8]] = []
    private var patterns: [[UInt8]] = []

    /// - Parameters:
    ///   - id: 40 hexadecimal digits that identify the process.
    ///   - needsPassword: whether clients must log in first.
    package init(id: String, needsPassword: Bool) {
        self.id = id
        self.needsPassword = needsPassword
        isAuthenticated = !needsPassword
    }

    /// Whether the client waits for events, so that it is silent for as long as it likes.
    package var isSubscribed: Bool { !channels.isEmpty || !patterns.isEmpty }

    /// Returns the reply to a request, and whether the connection ends after it.
    ///
    /// - Parameters:
    ///   - masters: computed only if the request is about them.
    ///   - isPassword: whether these bytes are the password.
    package mutating func answer(
        _ arguments: [[UInt8]], masters: () -> [Master], isPassword: (Span<UInt8>) -> Bool
    ) -> (bytes: [UInt8], isLast: Bool) {
        let words = arguments.map { String(decoding: $0, as: UTF8.self) }
        guard let name = words.first?.uppercased() else { return ([], false) }
        var output: [UInt8] = []
        switch name {
        case "QUIT": return (Array("+OK\r\n".utf8), true)
        case "HELLO":
            // The reply is in the version that it agrees on.
            let reply = hello(arguments, isPassword)
            say(reply, &output)
        // Libraries know these words of a sentinel, and go on.
        case "AUTH" where !needsPassword && arguments.count == 2:
            say(.error("ERR AUTH <password> called without any password configured for the default user. See listen.sentinel_password"), &output)
        case "AUTH": say(logIn(arguments.last, isPassword), &output)
        case _ where !isAuthenticated: say(.error("NOAUTH Authentication required."), &output)
        case "SUBSCRIBE", "PSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE": change(name, Array(arguments.dropFirst()), &output)
        case "PING" where isSubscribed && protocolVersion == 2:
            say(.array([Self.text("pong"), .bulkString(arguments.dropFirst().first ?? [])]), &output)
        case "PING": say(arguments.count > 1 ? .bulkString(arguments[1]) : .simpleString("PONG"), &output)
        case "SENTINEL": say(sentinel(Array(words.dropFirst()), masters()), &output)
        case "ROLE": say(.array([Self.text("sentinel"), .array(masters().map { Self.text($0.name) })]), &output)
        case "INFO": say(Self.text(information(masters())), &output)
        case "CLIENT": say(client(words.dropFirst().first ?? "", arguments), &output)
        case "SELECT": say(.simpleString("OK"), &output)
        // redis-cli sends this before its first prompt.
        case "COMMAND": say(words.dropFirst().first?.uppercased() == "COUNT" ? .integer(0) : .array([]), &output)
        case "ACL" where words.dropFirst().first?.uppercased() == "WHOAMI": say(Self.text("default"), &output)
        default: say(.error("ERR this port of Mastergate speaks Sentinel's protocol alone; Redis is at the address that it names"), &output)
        }
        return (output, false)
    }

    private func say(_ value: ReplyValue, _ output: inout [UInt8]) { ReplyWriter.append(value, protocolVersion: protocolVersion, to: &output) }

    private static func text(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }

    // MARK: The connection

    private mutating func client(_ action: String, _ arguments: [[UInt8]]) -> ReplyValue {
        switch (action.uppercased(), arguments.count) {
        case ("ID", 2): return .integer(1)
        case ("GETNAME", 2): return clientName.isEmpty ? .null : .bulkString(clientName)
        case ("SETNAME", 3): clientName = arguments[2]
        // Nothing is ever read here that could change.
        case ("SETINFO", 4), ("TRACKING", 3...), ("CAPA", 3...), ("CACHING", 3), ("NO-EVICT", 3), ("NO-TOUCH", 3): break
        case ("REPLY", 3) where String(decoding: arguments[2], as: UTF8.self).uppercased() == "ON": break
        case ("GETREDIR", 2): return .integer(-1)
        case ("INFO", 2), ("LIST", 2...): return Self.text("id=1 name=\(String(decoding: clientName, as: UTF8.self)) resp=\(protocolVersion)\n")
        default: return .error("ERR unknown subcommand: this port knows only those of CLIENT that libraries send when they connect")
        }
        return .simpleString("OK")
    }

    private mutating func logIn(_ password: [UInt8]?, _ isPassword: (Span<UInt8>) -> Bool) -> ReplyValue {
        guard let password, !needsPassword || isPassword(password.span) else {
            return .error("WRONGPASS invalid username-password pair or user is disabled.")
        }
        isAuthenticated = true
        return .simpleString("OK")
    }

    /// Source: https://redis.io/docs/latest/commands/hello/
    private mutating func hello(_ arguments: [[UInt8]], _ isPassword: (Span<UInt8>) -> Bool) -> ReplyValue {
        if arguments.count > 1 {
            guard let version = Int(String(decoding: arguments[1], as: UTF8.self)), (2...3).contains(version) else {
                return .error("NOPROTO unsupported protocol version")
            }
            if let place = arguments.firstIndex(where: { String(decoding: $0, as: UTF8.self).uppercased() == "AUTH" }), place + 2 < arguments.count,
                case .error(let text) = logIn(arguments[place + 2], isPassword)
            {
                return .error(text)
            }
            guard isAuthenticated else { return .error("NOAUTH HELLO must be called with the client already authenticated") }
            protocolVersion = version
        }
        guard isAuthenticated else { return .error("NOAUTH Authentication required.") }
        return .map([
            Self.text("server"), Self.text("redis"), Self.text("version"), Self.text("7.4.0"), Self.text("proto"), .integer(Int64(protocolVersion)),
            Self.text("id"), .integer(1), Self.text("mode"), Self.text("sentinel"), Self.text("role"), Self.text("sentinel"), Self.text("modules"),
            .array([]),
        ])
    }

    /// Confirms subscriptions, one message for each name.
    private mutating func change(_ command: String, _ names: [[UInt8]], _ output: inout [UInt8]) {
        let (isPattern, ends) = (command.hasPrefix("P"), command.hasSuffix("UNSUBSCRIBE"))
        var held = isPattern ? patterns : channels
        guard ends || !names.isEmpty else { return say(.error("ERR wrong number of arguments for '\(command.lowercased())' command"), &output) }
        guard ends || (held.count + names.count <= Self.subscriptionsMax && names.allSatisfy { $0.count <= Self.nameBytesMax }) else {
            return say(.error("ERR too many subscriptions"), &output)
        }
        let left = ends && names.isEmpty ? held : names
        for name in left.isEmpty ? [nil] : left.map(Optional.some) {
            held.removeAll { $0 == name }
            if !ends, let name { held.append(name) }
            if isPattern { patterns = held } else { channels = held }
            let start = output.count
            let count = Int64(channels.count + patterns.count)
            say(.array([Self.text(command.lowercased()), name.map { .bulkString($0) } ?? .null, .integer(count)]), &output)
            // In RESP3 these are pushes.
            if protocolVersion == 3 { output[start] = UInt8(ascii: ">") }
        }
    }

    // MARK: Questions about masters

    private func sentinel(_ words: [String], _ masters: [Master]) -> ReplyValue {
        // Valkey's sentinels know each question by two names.
        guard let question = words.first?.uppercased().replacing("PRIMARIES", with: "MASTERS").replacing("PRIMARY", with: "MASTER") else {
            return .error("ERR wrong number of arguments for 'sentinel' command")
        }
        switch question {
        case "MYID": return Self.text(id)
        case "MASTERS": return .array(masters.map(fields(of:)))
        case "IS-MASTER-DOWN-BY-ADDR": return .array([.integer(0), Self.text("*"), .integer(0)])
        case "GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS", "SLAVES", "SENTINELS", "CKQUORUM": break
        default: return .error("ERR Mastergate answers questions alone here, and changes nothing: ask the sentinels themselves")
        }
        guard words.count == 2 else { return .error("ERR wrong number of arguments for 'sentinel|\(question.lowercased())' command") }
        guard let master = masters.first(where: { $0.name == words[1] }) else {
            return question == "GET-MASTER-ADDR-BY-NAME" ? .null : .error("ERR No such master with that name")
        }
        switch question {
        case "GET-MASTER-ADDR-BY-NAME": return .array([Self.text(master.endpoint.host), Self.text("\(master.endpoint.port)")])
        case "MASTER": return fields(of: master)
        case "CKQUORUM": return .simpleString("OK 1 usable Sentinels. Quorum and failover authorization can be reached")
        case "REPLICAS", "SLAVES": return .array([fields(ofReplicaOf: master)])
        default: return .array([])
        }
    }

    private func fields(of master: Master) -> ReplyValue {
        let fields = [
            ("name", master.name), ("ip", master.endpoint.host), ("port", "\(master.endpoint.port)"), ("runid", id), ("flags", "master"),
            ("link-pending-commands", "0"), ("link-refcount", "1"), ("last-ping-sent", "0"), ("last-ok-ping-reply", "0"), ("last-ping-reply", "0"),
            ("down-after-milliseconds", "30000"), ("info-refresh", "0"), ("role-reported", "master"), ("role-reported-time", "0"),
            ("config-epoch", "0"), ("num-slaves", "1"), ("num-other-sentinels", "0"), ("quorum", "1"), ("failover-timeout", "180000"),
            ("parallel-syncs", "1"),
        ]
        return .map(fields.flatMap { [Self.text($0.0), Self.text($0.1)] })
    }

    /// A client that insists on a replica is given the same address.
    private func fields(ofReplicaOf master: Master) -> ReplyValue {
        let (host, port) = (master.endpoint.host, "\(master.endpoint.port)")
        let fields = [
            ("name", "\(master.endpoint)"), ("ip", host), ("port", port), ("runid", String(id.reversed())), ("flags", "slave"),
            ("link-pending-commands", "0"), ("link-refcount", "1"), ("last-ping-sent", "0"), ("last-ok-ping-reply", "0"), ("last-ping-reply", "0"),
            ("down-after-milliseconds", "30000"), ("info-refresh", "0"), ("role-reported", "slave"), ("role-reported-time", "0"),
            ("master-link-down-time", "0"), ("master-link-status", "ok"), ("master-host", host), ("master-port", port), ("slave-priority", "100"),
            ("slave-repl-offset", "0"), ("replica-announced", "1"),
        ]
        return .map(fields.flatMap { [Self.text($0.0), Self.text($0.1)] })
    }

    private func information(_ masters: [Master]) -> String {
        var lines = ["# Server", "redis_version:7.4.0", "redis_mode:sentinel", "run_id:\(id)", "", "# Sentinel", "sentinel_masters:\(masters.count)"]
        for (index, master) in masters.enumerated() {
            lines.append("master\(index):name=\(master.name),status=ok,address=\(master.endpoint),slaves=1,sentinels=1")
        }
        return lines.joined(separator: "\r\n") + "\r\n"
    }
}
