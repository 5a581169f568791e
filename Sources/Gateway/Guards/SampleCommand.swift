import Access
import RESP

/// A command by its name alone, to try the rules with.
public struct SampleCommand: Sendable {
    /// As in a rule: `get`, `config|set`.
    public let name: String
    private let words: [[UInt8]]
    private let traits: CommandTraits

    public init(_ name: String) {
        self.name = name
        let words: [[UInt8]] = name.utf8.split(separator: UInt8(ascii: "|")).map(Array.init)
        let (first, second): ([UInt8], [UInt8]) = (words.first ?? [], words.dropFirst().first ?? [])
        self.words = words
        traits = CommandTable.standard.traits(of: first.span, second: second.span)
    }

    /// Returns the command with `argument` in each place that it needs.
    func written(with argument: [UInt8], database: Int) -> GatewayCommand {
        let count: Int = max(abs(traits.arity), traits.firstKey + 1, 2) - words.count
        let request: [UInt8] = CommandWriter.encode(words + Array(repeating: argument, count: max(0, count)))
        var command = GatewayCommand(again: request, database: database, ReplyPresentation())
        if name == "monitor" {
            command.kind = .monitoring
        }
        return command
    }

    /// One of each kind, for what no rule names.
    private static let usualNames: [String] = [
        "flushall", "config|set", "shutdown", "eval", "set", "pfadd", "get", "geohash", "publish", "subscribe", "ping",
    ]

    /// Returns one of each group of commands that `rules` can tell apart.
    public static func distinguished(by rules: GatewayRules) -> [SampleCommand] {
        let named: [CommandRule.CommandName] = rules.access.rules.flatMap { $0.allowed + $0.denied }.filter { $0 != .every && $0 != .administrative }
        return (usualNames + Set(named.map(\.text)).subtracting(usualNames).sorted()).map(SampleCommand.init)
    }

    /// False for the commands of health checks, which open nothing.
    public var usesData: Bool { !["ping", "echo", "time"].contains(name) }

    /// `@admin`, and what empties or swaps whole databases.
    static let administration: [SampleCommand] = offered.filter(\.administers)
    static let reads: [SampleCommand] = offered.filter {
        $0.traits.isReadOnly && !$0.administers && !$0.isScript && $0.withWords(ReadingCommand.isNamed)
    }
    static let writes: [SampleCommand] = offered.filter { $0.traits.flags.contains(.write) && !$0.administers && !$0.isScript }
    static let scripts: [SampleCommand] = ["eval", "evalsha", "fcall"].map(SampleCommand.init)

    /// The built-in commands that anybody may run over HTTP, if the rules allow them.
    private static let offered: [SampleCommand] = {
        let rules = GatewayRules()
        var commands: [SampleCommand] = []
        CommandTable.standard.forEachRow { name, place in
            if !CommandTable.standard.isContainer(place) { commands.append(SampleCommand(name)) }
        }
        return commands.filter { sample in
            let command: GatewayCommand = sample.written(with: Array("k".utf8), database: 0)
            return CommandGate.refusalOfAnybody(command.arguments.span, name: command.name, firstArgument: command.firstArgument, rules) == nil
        }
    }()

    private var isScript: Bool { withWords { name, _ in ScriptCommand.isNamed(name) } }
    private var administers: Bool { ["flushall", "flushdb", "swapdb"].contains(name) || withWords(AdministrativeCommand.isNamed) }

    private func withWords(_ holds: (Span<UInt8>, Span<UInt8>) -> Bool) -> Bool {
        let (first, second): ([UInt8], [UInt8]) = (words.first ?? [], words.dropFirst().first ?? [])
        return holds(first.span, second.span)
    }
}
