import Bytes
import Durability
import EventLoop
import Migration
import RESP

typealias Key = [UInt8]

/// A blocking connection to a server or a sentinel. It never connects again, so a restart ends the run, and so does a later run's CLIENT KILL.
final class ServerLink {
    static let pageSize = 1000
    private static let replyBytesMax = 2 << 30
    private static let ownPrefix = Array(Marker.prefix.utf8)

    let endpoint: Endpoint
    /// The server and its pool, for messages.
    let title: String
    private let stream: BlockingStream
    private var replies = ReplyStream(bytesMax: ServerLink.replyBytesMax)
    private var output: [UInt8] = []
    private var database = 0
    /// After a timeout, replies would be taken for those of later commands.
    private var loss: Obstacle?

    init(_ stream: BlockingStream, to endpoint: Endpoint, title: String) {
        self.stream = stream
        self.endpoint = endpoint
        self.title = title
    }

    /// Returns whether `key` is an application's. The markers of confirmed writes and the lease are not.
    static func isData(_ key: Key) -> Bool { !key.starts(with: ownPrefix) }

    func queue(_ words: [[UInt8]]) { CommandWriter.append(words, to: &output) }

    func queue(_ words: [String]) { queue(words.map { Array($0.utf8) }) }

    func flush() throws {
        if let loss { throw loss }
        guard !output.isEmpty else { return }
        do { try stream.write(exchange(&output, with: [])) } catch { throw lose("\(error)") }
    }

    /// Sends what is queued, and returns the next reply, which may be an error.
    func receive() throws -> ReplyValue {
        try flush()
        do {
            while true {
                if let reply = try replies.next() { return reply }
                let bytes = try stream.read()
                guard !bytes.isEmpty else { throw Obstacle("closed by the server") }
                bytes.withUnsafeBytes { replies.append($0) }
            }
        } catch {
            throw lose("\(error)")
        }
    }

    /// Sends one command. An error in reply is thrown.
    @discardableResult func call(_ words: [String]) throws -> ReplyValue {
        let reply = try attempt(words)
        if let text = reply.errorText { throw Obstacle("\(title) refuses \(words.prefix(2).joined(separator: " ")): \(text)") }
        return reply
    }

    @discardableResult func call(_ words: String...) throws -> ReplyValue { try call(words) }

    func attempt(_ words: [String]) throws -> ReplyValue {
        queue(words)
        return try receive()
    }

    /// Queues `commands` after MULTI, and returns the reply to `end`.
    func transaction(_ commands: [[String]], end: String = "EXEC") throws -> ReplyValue {
        // Without MULTI each command would run at once.
        try call("MULTI")
        for command in commands + [[end]] { queue(command) }
        let refusals = try commands.compactMap { command in
            try receive().errorText.map { "\(command.prefix(2).joined(separator: " ")): \($0)" }
        }
        let result = try receive()
        if let refusal = refusals.first ?? result.errorText { throw Obstacle("\(title) refuses \(refusal)") }
        return result
    }

    func select(_ wanted: Int) throws {
        guard wanted != database else { return }
        try call("SELECT", "\(wanted)")
        database = wanted
    }

    func information(_ sections: String...) throws -> InfoFields { InfoFields(try call(["INFO"] + sections)) }

    /// Returns the server's time in milliseconds since 1970.
    func time() throws -> Int {
        let parts = try call("TIME").items.compactMap(\.wholeNumber)
        guard parts.count == 2 else { throw Obstacle("\(title) gives an unreadable reply to TIME") }
        return parts[0] &* 1000 &+ parts[1] / 1000
    }

    /// Passes the applications' keys to `visit`, page by page.
    func scan(database: Int, matching pattern: String = "*", _ visit: ([Key]) throws -> Void) throws {
        var cursor = "0"
        repeat {
            try select(database)
            let page = try call("SCAN", cursor, "MATCH", pattern, "COUNT", "\(Self.pageSize)").items
            guard page.count == 2, let next = page[0].text else { throw Obstacle("\(title) gives an unreadable reply to SCAN") }
            cursor = next
            try visit(page[1].items.map(\.argument).filter(Self.isData))
        } while cursor != "0"
    }

    /// Returns the IDs of the other connections with this name.
    func otherClients(named name: String) throws -> [String] {
        let own = try call("CLIENT", "ID").wholeNumber
        let clients = try call("CLIENT", "LIST", "TYPE", "normal").argument.split(separator: ASCII.lineFeed).map { $0.split(separator: ASCII.space) }
        let field = ArraySlice("name=\(name)".utf8)
        return clients.filter { $0.contains(field) }.map { String(decoding: $0[0].dropFirst("id=".count), as: UTF8.self) }.filter { Int($0) != own }
    }

    /// Takes `name`, and closes the other connections that have it.
    func displaceClients(named name: String) throws {
        try call("CLIENT", "SETNAME", name)
        for id in try otherClients(named: name) { try call("CLIENT", "KILL", "ID", id) }
    }

    private func lose(_ reason: String) -> Obstacle {
        let obstacle = Obstacle("the connection to \(title) is lost (\(reason)); a restart, a failover or another run does that")
        loss = obstacle
        return obstacle
    }
}
