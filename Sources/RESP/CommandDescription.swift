/// What a server says of one command in its reply to `COMMAND INFO`.
///
/// Source: https://redis.io/docs/latest/commands/command/
public struct CommandDescription: Sendable, Equatable {
    let traits: CommandTraits
    /// For a command whose keys move: where they are. Nil if only the command's own code can tell.
    let specifications: [KeySpecification]?
    /// By their names after the bar.
    private(set) var subcommands: [String: CommandDescription] = [:]

    /// Nil if `reply` describes nothing.
    public init?(_ reply: ReplyValue) {
        guard let parts = reply.elements, parts.count >= 6, let arity = parts[1].smallNumber, let first = parts[3].smallNumber,
            let last = parts[4].smallNumber, let step = parts[5].smallNumber, first >= 0, first == 0 || step > 0
        else { return nil }
        let list = { (place: Int) in place < parts.count ? parts[place].elements ?? [] : [] }
        let tips = list(7).compactMap(\.text)
        var flags = CommandFlags(list(2).compactMap(\.text).map(CommandFlags.init(name:)) + [.learned])
        // Before Redis 7 the flag of modules may be missing, but their commands have a dot by convention.
        if parts[0].text?.contains(".") == true { flags.insert(.module) }
        if tips.contains("nondeterministic_output") || list(2).contains(where: { $0.text == "random" }) { flags.insert(.nondeterministic) }
        traits = CommandTraits(
            arity: arity, flags: flags, firstKey: first, lastKey: last, keyStep: step, isKnown: true, distribution: CommandDistribution(tips: tips))
        // If keys move although their specifications are fixed, these are only what the first and last key were turned into.
        let all = list(8).compactMap(KeySpecification.init)
        specifications = all.count == list(8).count && (all.count > 1 || !all.allSatisfy(\.isFixed)) ? all : nil
        for entry in list(9) {
            guard let name = entry.elements?.first?.text?.split(separator: "|").dropFirst().first else { continue }
            subcommands[name.lowercased()] = CommandDescription(entry)
        }
    }
}
