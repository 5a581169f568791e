import RESP

/// A command of applications, from COMMAND INFO.
package struct DataCommand {
    private static let dataFlags: Set = ["write", "readonly", "pubsub", "module", "movablekeys"]
    /// No command needs more, so a server's reply cannot make a call large.
    private static let wordsMax = 32
    /// Mastergate splits these by slot.
    private static let splitCommands: Set = ["mget", "mset", "del", "unlink", "exists", "touch"]
    private static let listing = [["eval_ro", "x", "0"], ["scan", "0"]]
    private static let flushing = [["eval", "x", "0"], ["scan", "0"]]
    /// What a standalone route runs for a command, as the client's user.
    private static let standaloneCalls: [String: [[String]]] = [
        "keys": listing, "scan": listing, "randomkey": listing, "dbsize": listing, "flushdb": flushing, "flushall": flushing,
        "move": [["eval", "x", "0"]],
    ]

    /// With a subcommand as in `xgroup|create`.
    package let name: String
    let isAboutChannels: Bool
    /// Whether a cluster refuses it for keys of different slots.
    package let needsOneSlot: Bool
    private let wordCount: Int

    /// Returns nil for an unknown command, and for one about the server or the connection: operators and Mastergate send those too.
    package init?(_ reply: ReplyValue) {
        let parts = reply.items
        guard parts.count > 2, let name = parts[0].text, let arity = parts[1].wholeNumber else { return nil }
        let flags = Set(parts[2].items.compactMap(\.text))
        guard !flags.contains("admin"), !flags.isDisjoint(with: Self.dataFlags) else { return nil }
        self.name = name
        isAboutChannels = flags.contains("pubsub")
        let hasSeveralKeys = flags.contains("movablekeys") || parts.count > 4 && parts[3] != parts[4]
        needsOneSlot = hasSeveralKeys && !isAboutChannels && !Self.splitCommands.contains(name)
        wordCount = min(Int(clamping: arity.magnitude), Self.wordsMax)
    }

    var standaloneCalls: [[String]] { Self.standaloneCalls[name] ?? [] }

    /// Returns the shortest call, with `argument` in every place.
    func call(with argument: String) -> [String] {
        let words = name.split(separator: "|").map(String.init)
        return words + Array(repeating: argument, count: max(0, wordCount - words.count))
    }
}
