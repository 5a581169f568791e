import Bytes
import Forwarding
import RESP
import Routing

/// One command with the client's names for keys: which mirrors it is for, and what they get in its place.
struct MirroredCommand {
    private static let scriptCalls: [StaticString] = ["EVAL", "EVALSHA", "FCALL"]
    private static let publishing: [StaticString] = ["PUBLISH", "SPUBLISH"]
    private static let scriptChanges: Set = ["script|load", "script|flush", "function|load", "function|flush", "function|delete", "function|restore"]

    private let namePlace: Range<Int>
    let request: [UInt8]
    private let table: CommandRoutes
    private let row: Int?
    /// Where its first argument is, if that is its only key.
    private let onlyKey: Range<Int>?
    /// Nil if the command is copied as it is.
    private let knownEffect: CommandEffect?
    /// Whether the proxy has written it in place of the client's command. Such a script declares all of its keys.
    private let isEffect: Bool

    init?(_ request: [UInt8], _ table: CommandRoutes, isEffect: Bool = false) {
        self.isEffect = isEffect
        guard let frame = KeptRequest.frame(in: request.span) else { return nil }
        self.request = request
        self.table = table
        namePlace = frame.name
        knownEffect = CommandEffect(name: request.span.extracting(frame.name))
        row = table.table.place(of: request.span.extracting(frame.name), second: request.span.extracting(frame.second))
        onlyKey = row.flatMap { table.hasOneKey(at: $0, argumentCount: frame.argumentCount) ? frame.second : nil }
    }

    var name: [UInt8] { Array(request[namePlace]) }
    private var traits: CommandTraits { row.map { table.table[$0] } ?? .unknown }
    private var callsScript: Bool { isOne(of: Self.scriptCalls) }
    private var isDivisible: Bool { if case .split = table.route(at: row).route { true } else { false } }
    private func isOne(of names: [StaticString]) -> Bool { names.contains { ASCII.equalsIgnoringCase(name, $0) } }

    var isRead: Bool { traits.isReadOnly }
    /// Whether the server says that it may block, and no command is known that does the same at once. In a transaction nothing blocks.
    var needsTransaction: Bool { knownEffect == nil && traits.flags.contains(.blocking) }
    /// Whether the mirrors get this very command if it has succeeded.
    var isItsOwnEffect: Bool { onlyKey != nil && Self.isItsOwnEffect(knownEffect, traits) }

    /// Returns the same for a command whose first argument is its only key.
    static func isItsOwnEffect(_ knownEffect: CommandEffect?, _ traits: CommandTraits) -> Bool {
        knownEffect == nil && !traits.flags.contains(.blocking)
    }

    var dependsOnReply: Bool { knownEffect?.dependsOnReply == true }

    private var words: [[UInt8]] { RequestArguments.all(of: request.span) }

    func isComparable(protocolVersion: Int) -> Bool {
        // Modules give other values in RESP3 than the mirror gives in RESP2.
        let hasOtherValues = protocolVersion == 3 && name.contains(UInt8(ascii: "."))
        let isChanged = dependsOnReply || needsTransaction || knownEffect == .streamRead && StreamRead(words)?.blocks != false
        return !hasOtherValues && !isDivisible && !isChanged && !ReplyComparison.hasIncomparableOption(request.span)
    }

    var firstKey: [UInt8]? { table.keys(of: request.span)?.first.map { Array(request[$0]) } }

    /// Returns the mirrors of all its keys. Every mirror must have the scripts that later commands call.
    ///
    /// - Parameter neighbour: the key whose route counts if the command has none.
    func mirrors(_ routes: KeyRoutes, neighbour: [UInt8]?) -> [KeyRoutes.Mirror] {
        if let onlyKey { return routes.mirrors(of: request.span.extracting(onlyKey)) }
        guard traits.firstKey > 0 || row.flatMap(table.table.name).map(Self.scriptChanges.contains) != true else {
            return routes.mirrors.map { KeyRoutes.Mirror(pool: $0, frequency: Dice.sides, excludesReads: false) }
        }
        guard traits.firstKey > 0 || !traits.flags.isDisjoint(with: [.readOnly, .write]) || callsScript || isOne(of: Self.publishing) else {
            return []
        }
        guard let keys = table.keys(of: request.span), !keys.isEmpty else {
            let key = neighbour ?? routes.mainStandaloneServer?.sampleKey ?? []
            return isOne(of: ["KEYS", "SCAN", "RANDOMKEY", "DBSIZE"]) ? [] : routes.route(of: key.span)?.mirrors ?? []
        }
        var mirrors: [KeyRoutes.Mirror] = []
        for key in keys {
            for mirror in routes.route(of: request.span.extracting(key))?.mirrors ?? [] where !mirrors.contains(where: { $0.pool == mirror.pool }) {
                mirrors.append(mirror)
            }
        }
        return mirrors
    }

    /// Returns the commands that do at the mirrors what this one has done. A script may write and then fail.
    func effect(after reply: [UInt8], _ routes: KeyRoutes) -> [MirroredCommand] {
        if ReplyMerge.isError(reply) { return callsScript && ErrorOrigin.isOfScript(reply) ? [self] : [] }
        guard knownEffect != nil || needsTransaction else { return pieces(routes) }
        let value = knownEffect == .streamRead ? .null : ReplyValue(reply.span) ?? .null
        // A blocking command that has timed out has taken nothing.
        guard let knownEffect else { return value == .null ? [] : [self] }
        let commands = knownEffect.commands(for: words, after: value).compactMap { MirroredCommand(CommandWriter.encode($0), table, isEffect: true) }
        return commands.flatMap { $0.pieces(routes) }
    }

    /// Returns one command for each route if it can be divided.
    private func pieces(_ routes: KeyRoutes) -> [MirroredCommand] {
        guard isDivisible, routes.hasPrefixes else { return [self] }
        let split = CommandSplit(words, step: traits.keyStep) { routes.place(of: $0) }
        return split.parts.compactMap { MirroredCommand($0.request, table) }
    }

    func forServers(_ routes: KeyRoutes, _ standalone: StandaloneRewriting?) -> ServerRequest {
        if !isEffect, let rewritten = standalone?.rewritten(request.span) { return rewritten }
        let tagged = standalone.flatMap { routes.inDatabase($0.database) } ?? routes
        return ServerRequest(tagged.renamesKeys ? RoutedKeys.forServers(request.span, tagged, table) ?? request : request)
    }
}
