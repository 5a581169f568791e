import Migration
import RESP

/// Reads one long stream at the source or at the target, a page at a time.
///
/// A stream that is replaced meanwhile may come out wrong, but is reported and copied again.
struct PagedStream {
    /// Shorter streams are read whole and many at once, which takes fewer round trips.
    private static let bytesMin = 16 << 10
    private static let errorsOfReplacedKey = ["WRONGTYPE", "ERR no such key", "NOGROUP"]

    let server: any Keyspace
    let key: Key
    let database: Int

    static func separate(_ keys: [SizedKey], in database: Int, _ source: Source) throws -> (long: [SizedKey], others: [SizedKey]) {
        let large = keys.filter { $0.bytes > bytesMin }
        let long = zip(large, try source.types(of: large.map(\.key), in: database)).filter { $1 == KeyType.stream.rawValue }.map(\.0)
        let names = Set(long.map(\.key))
        return (long, long.isEmpty ? keys : keys.filter { !names.contains($0.key) })
    }

    /// Returns nil if the key is no stream.
    func outline() throws -> StreamOutline? {
        let summaries = try ask([KeyCommand("XINFO", "GROUPS")])[0].items
        let consumers = try ask(summaries.map { KeyCommand("XINFO", "CONSUMERS", bytes: [$0["name"].argument]) })
        let groups = try zip(summaries, consumers).map { summary, consumers in
            var group = StreamGroup(summary: summary, consumers: consumers)
            if summary["pending"].wholeNumber != 0 { try readPending(of: &group) }
            return group
        }
        // This comes last, so that the last ID covers all pending entries.
        let replies = try ask([KeyCommand("XINFO", "STREAM"), KeyCommand("PEXPIRETIME")])
        guard replies[0].errorText == nil, let expiry = replies[1].wholeNumber, expiry != -2 else { return nil }
        return StreamOutline(summary: replies[0], groups: groups, expiry: expiry)
    }

    /// Sends the request for a page, and returns what receives it. So both servers can work at the same time.
    func requestPage(from start: StreamID, through end: StreamID, size: Int) throws -> () throws -> StreamPage {
        let (link, name) = try server.place(of: key, in: database)
        link.queue(KeyCommand("XRANGE", options: ["\(start)", "\(end)", "COUNT", "\(size)"]).words(for: name))
        try link.flush()
        return {
            let bytes = try link.receiveEncoded()
            if bytes.first == UInt8(ascii: "-"), let refusal = ReplyValue(bytes.span) { try check(refusal) }
            return StreamPage(bytes, size: size)
        }
    }

    private func readPending(of group: inout StreamGroup) throws {
        var next: StreamID? = .zero
        while let start = next {
            let (link, name) = try server.place(of: key, in: database)
            link.queue(KeyCommand("XPENDING", bytes: [group.name], options: ["\(start)", "+", "\(ServerLink.pageSize)"]).words(for: name))
            link.queue(["TIME"])
            let page = try link.receive()
            let now = try link.time(in: link.receive())
            try check(page)
            group.addPending(page, now: now)
            next = page.items.count < ServerLink.pageSize ? nil : StreamID(page.items.last?.items.first)?.next
        }
    }

    private func ask(_ commands: [KeyCommand]) throws -> [ReplyValue] {
        try server.require(commands.map { ($0, key) }, in: database, tolerating: Self.errorsOfReplacedKey)
    }

    private func check(_ reply: ReplyValue) throws { try server.check(reply, about: key, in: database, tolerating: Self.errorsOfReplacedKey) }
}
