import Bytes
import Forwarding
import RESP
import Routing

/// Makes the ``ServerRequest`` for a pool that standalone routes lead to.
struct StandaloneRewriting {
    /// No script has it. The client's own digest might find a script without the prologue, which another client has loaded.
    private static let unknownDigest = [UInt8](repeating: ASCII.zero, count: 40)
    private static let noFunctions = "ERR a standalone route cannot give its tag to the keys that a function uses; call the code by EVAL instead"
    private static let noDatabases = "ERR the route of this key has only database 0, because it shares its pool with a standalone route"

    let routes: KeyRoutes
    let commands: CommandRoutes
    let scripts: WrappedScripts
    let pool: Int
    let database: Int
    let protocolVersion: Int

    private static let moveWithOption: String = "ERR wrong number of arguments for 'move' command"

    /// Returns nil if neither the request nor its reply changes.
    ///
    /// - Parameter known: the frame of a request whose first argument is its only key; otherwise nil.
    func rewritten(_ request: Span<UInt8>, onlyKeyOf known: RequestFrame? = nil) -> ServerRequest? {
        guard let tagged = routes.inDatabase(database) else { return ServerRequest(refusedWith: DatabaseTag.outOfRange) }
        if tagged.pools.contains(KeyRoutes.noPool), let keys = commands.keys(of: request),
            keys.contains(where: { tagged.pool(of: request.extracting($0)) == KeyRoutes.noPool })
        {
            return ServerRequest(refusedWith: Self.noDatabases)
        }
        guard let frame = known ?? KeptRequest.frame(in: request) else { return nil }
        let name = request.extracting(frame.name)
        // With other names for its key alone, it would reach a real database.
        if frame.argumentCount > 3, ASCII.equalsIgnoringCase(name, "MOVE") { return ServerRequest(refusedWith: Self.moveWithOption) }
        if let command = StandaloneCommand(name),
            commands.table.traits(of: name, second: request.extracting(frame.second)).accepts(argumentCount: frame.argumentCount),
            let rewritten = rewritten(command, request, tagged)
        {
            return rewritten
        }
        if let known { return ServerRequest(request, onlyKeyOf: known, tagged) }
        return ServerRequest(request, pool: pool, tagged, commands, protocolVersion: protocolVersion)
    }

    /// Returns nil if other names for its keys are enough.
    private func rewritten(_ command: StandaloneCommand, _ request: Span<UInt8>, _ tagged: KeyRoutes) -> ServerRequest? {
        let words = RequestArguments.all(of: request)
        switch command {
        case .eval, .evalByDigest, .function: return commands.keys(of: request).flatMap { call(command, words, keyCount: $0.count, tagged) }
        case .script: return scriptCommand(words)
        case .select where Int32(String(decoding: words[1], as: UTF8.self)) ?? 0 < 0: return ServerRequest(refusedWith: DatabaseTag.outOfRange)
        // Only a transaction passes one on, and only for the client's own database.
        case .select: return Decimal.parseIndex(words[1]) == database ? ServerRequest(CommandWriter.encode("SELECT", "0")) : nil
        case .copy where !words.dropFirst(3).contains { CommandWord.equals($0, "DB") }: return nil
        case .move, .copy: return server(of: words[1]).map { ServerRequest(call(at: $0).translating(words, isRead: false)) }
        case .size, .randomKey, .flush:
            return routes.soleStandaloneServer.map { ServerRequest(call(at: $0).translating(words, isRead: command != .flush)) }
        case .listing:
            guard let server = routes.soleStandaloneServer,
                let renamed = ServerRequest(request, pool: pool, tagged, commands, protocolVersion: protocolVersion)
            else { return nil }
            let bytes = renamed.bytes
            return ServerRequest(call(at: server).atWholeSlot(RequestArguments.all(of: bytes.span)), rewrite: renamed.rewrite, standsForRead: true)
        }
    }

    private func server(of key: [UInt8]) -> StandaloneServer? { routes.standaloneServer(of: key.span) }
    private func call(at server: StandaloneServer) -> ScriptCall { ScriptCall(server: server, database: database) }

    private func call(_ command: StandaloneCommand, _ words: [[UInt8]], keyCount: Int, _ tagged: KeyRoutes) -> ServerRequest? {
        // The server will see another number, so it cannot judge this one's spelling.
        guard Decimal.parseIndex(words[2]) != nil else { return ServerRequest(refusedWith: "ERR value is not an integer or out of range") }
        let keys = words[3..<(3 + keyCount)]
        let servers = keys.isEmpty ? [routes.mainStandaloneServer] : keys.map(server)
        guard servers.allSatisfy({ $0 === servers[0] }) else {
            return ServerRequest(refusedWith: "CROSSROUTE a script on a standalone route can use only keys of that route; it was not executed")
        }
        guard let server = servers[0] else { return database == 0 ? nil : ServerRequest(refusedWith: Self.noDatabases) }
        guard command != .function else { return ServerRequest(refusedWith: Self.noFunctions) }
        let script = command == .eval ? scripts.wrap(words[1]) : scripts.script(withDigest: words[1])
        let bytes = call(at: server).wrapped(
            words[0], (command == .eval ? script?.text : script?.digest) ?? Self.unknownDigest, keys: keys.map { tagged.serverName(of: $0.span) },
            arguments: words[keys.endIndex...])
        return ServerRequest(bytes, rewrite: script.map(ReplyRewrite.scriptError))
    }

    private func scriptCommand(_ words: [[UInt8]]) -> ServerRequest? {
        if CommandWord.equals(words[1], "EXISTS") {
            let digests = words[2...].map { scripts.script(withDigest: $0)?.digest ?? Self.unknownDigest }
            return ServerRequest(CommandWriter.encode(words[..<2] + digests))
        }
        guard CommandWord.equals(words[1], "LOAD"), words.count == 3 else { return nil }
        let script = scripts.wrap(words[2])
        var load = ServerRequest(CommandWriter.encode(words[..<2] + [script.text]), rewrite: .loaded(script))
        if !routes.areAllStandalone { load.preparation = CommandWriter.encode(words) }
        return load
    }
}
