import Bytes
import Durability
import EventLoop
import Migration
import RESP
import Servers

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
    func receive() throws -> ReplyValue { try receive { try $0.next() } }

    /// Sends what is queued, and returns the bytes of the next reply.
    func receiveEncoded() throws -> [UInt8] { try receive { try $0.nextEncoded() } }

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

    /// Sends all commands at once. Errors are among the replies.
    func attempt(all commands: [[String]]) throws -> [ReplyValue] {
        for command in commands { queue(command) }
        return try commands.map { _ in try receive() }
    }

    func select(_ wanted: Int) throws {
        guard wanted != database else { return }
        try call("SELECT", "\(wanted)")
        database = wanted
    }

    func information(_ sections: String...) throws -> ServerInformation { ServerInformation(try call(["INFO"] + sections)) }

    /// Returns the ID of the server's process, which is the same by every address.
    func processID() throws -> String { try information("server")["run_id:"] ?? "" }

    /// Returns the server's time in milliseconds since 1970.
    func time() throws -> Int { try time(in: call("TIME")) }

    func time(in reply: ReplyValue) throws -> Int {
        let parts = reply.items.compactMap(\.wholeNumber)
        guard parts.count == 2 else { throw Obstacle("\(title) gives an unreadable reply to TIME") }
        return parts[0] &* 1000 &+ parts[1] / 1000
    }

    /// Passes the applications' keys to `visit`, page by page. Returns false as soon as that does.
    @discardableResult func scan(database: Int, matching pattern: String = "*", _ visit: ([Key]) throws -> Bool) throws -> Bool {
        var cursor = "0"
        repeat {
            try select(database)
            let page = try call("SCAN", cursor, "MATCH", pattern, "COUNT", "\(Self.pageSize)").items
            guard page.count == 2, let next = page[0].text else { throw Obstacle("\(title) gives an unreadable reply to SCAN") }
            cursor = next
            guard try visit(page[1].items.map(\.argument).filter(Self.isData)) else { return false }
        } while cursor != "0"
        return true
    }

    /// Returns the IDs of the other connections with one of these names.
    func otherClients(named names: [String]) throws -> [String] {
        let own = try call("CLIENT", "ID").wholeNumber
        let clients = ClientListEntry.all(in: try call("CLIENT", "LIST", "TYPE", "normal")) ?? []
        return clients.filter { names.contains($0.name) }.compactMap(\.id).filter { $0 != own }.map(\.description)
    }

    /// Takes `name`, and closes the other connections that have it.
    func displaceClients(named name: String) throws {
        try call("CLIENT", "SETNAME", name)
        for id in try otherClients(named: [name]) { try call("CLIENT", "KILL", "ID", id) }
    }

    private func receive<Reply>(_ take: (inout ReplyStream) throws -> Reply?) throws -> Reply {
        try flush()
        do {
            while true {
                if let reply = try take(&replies) { return reply }
                let bytes = try stream.read()
                guard !bytes.isEmpty else { throw Obstacle("closed by the server") }
                bytes.withUnsafeBytes { replies.append($0) }
            }
        } catch {
            throw lose("\(error)")
        }
    }

    private func lose(_ reason: String) -> Obstacle {
        let obstacle = Obstacle("the connection to \(title) is lost (\(reason)); a restart, a failover or another run does that")
        loss = obstacle
        return obstacle
    }
}
