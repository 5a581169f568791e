import RESP

/// An XREAD or XREADGROUP that a server has accepted, and what a mirror gets for it.
struct StreamRead {
    typealias Words = CommandEffect.Words

    /// A read of the pending entries after this id creates the consumer, and delivers nothing.
    private static let distantID = Array("\(UInt64.max)-0".utf8)

    private(set) var withoutBlocking: Words
    private(set) var blocks = false
    private var groupAndConsumer: Words = []
    private var isAcknowledged = true
    private let streams: [(key: [UInt8], id: [UInt8])]

    /// Reads the options in order, because a group, a consumer or a key may be named like one.
    init?(_ words: Words) {
        withoutBlocking = Array(words.prefix(1))
        var rest = words.dropFirst()
        while let option = rest.first, !CommandWord.equals(option, "STREAMS") {
            var length = 1
            if CommandWord.equals(option, "BLOCK") {
                blocks = true
                rest = rest.dropFirst(2)
                continue
            } else if CommandWord.equals(option, "GROUP") {
                groupAndConsumer = Array(rest.dropFirst().prefix(2))
                length = 3
            } else if CommandWord.equals(option, "NOACK") {
                isAcknowledged = false
            }
            // The values of all other options are numbers.
            withoutBlocking += rest.prefix(length)
            rest = rest.dropFirst(length)
        }
        guard rest.count > 2 else { return nil }
        withoutBlocking += rest
        streams = zip(rest.dropFirst(), rest.suffix(rest.count / 2)).map { (key: $0, id: $1) }
    }

    /// Returns the commands that give the consumer the entries in `reply`, and no others.
    func deliveries(in reply: ReplyValue) -> [Words] {
        // RESP2 has a list of pairs in place of a map.
        var results = (reply.elements ?? [])[...]
        if case .array(let pairs) = reply { results = pairs.flatMap { $0.elements ?? [] }[...] }
        var commands: [Words] = []
        for (key, id) in streams {
            var entries: [ReplyValue] = []
            if results.first?.bulk == key {
                entries = results.dropFirst().first?.elements ?? []
                results = results.dropFirst(2)
            }
            commands += CommandWord.equals(id, ">") ? delivery(of: entries, from: key) : [read(entries.count, from: key, after: id)]
        }
        return commands
    }

    /// The read keeps the group's counters right. The claim corrects it if the copies of several clients have changed places.
    private func delivery(of entries: [ReplyValue], from key: [UInt8]) -> [Words] {
        let claimant = [key] + groupAndConsumer
        let claimed = entries.filter(Self.wasPending)
        let new = entries.filter { !Self.wasPending($0) }
        var commands = [read(new.count, from: key, after: Array(">".utf8))]
        if !claimed.isEmpty { commands.append(CommandEffect.claim(claimed, for: claimant)) }
        if let last = new.last?.entryID {
            let options = Words(texts: "FORCE", "JUSTID", "RETRYCOUNT", "1", "LASTID") + [last]
            commands.append(CommandEffect.claim(isAcknowledged ? new : [], for: claimant) + options)
        }
        return commands
    }

    /// With the option CLAIM, an entry ends with its idle time and the number of its earlier deliveries. XNACK SILENT resets only the latter.
    private static func wasPending(_ entry: ReplyValue) -> Bool {
        entry.elements?.dropFirst(2).contains { $0 != .integer(0) && $0.text != "0" } == true
    }

    private func read(_ count: Int, from key: [UInt8], after id: [UInt8]) -> Words {
        var words = Words(texts: "XREADGROUP", "GROUP") + groupAndConsumer
        if !isAcknowledged { words += Words(texts: "NOACK") }
        words += Words(texts: "COUNT", "\(count)", "STREAMS")
        return words + [key, count == 0 ? Self.distantID : id]
    }
}
