import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP
import Routing

/// Gives the masters of one ``ServerGroup`` the scripts that a single server would have.
final class GroupScripts {
    private unowned let group: ServerGroup
    /// The scripts that this loop has seen in an EVAL.
    private var seen = ScriptCache(bytesMax: 8 << 20)
    /// Those of all loops that the other masters may not have.
    private var evaluated = EvaluatedScripts()
    let wrapped = WrappedScripts { Digests.sha1($0.span) }

    init(_ group: ServerGroup) { self.group = group }

    var mayNeedLoads: Bool { !evaluated.isEmpty }

    /// Notes on all loops that a script is sent by EVAL.
    func evaluates(_ script: [UInt8]) {
        guard group.map.masters.count > 1 || group.map.hasStandaloneRoutes, seen.insert(script) else { return }
        let sha1 = Digests.sha1(script.span)
        let index = group.pool.index
        evaluated.insert(script, sha1: sha1)
        group.context.tellOthers { if $0.pools.indices.contains(index) { $0.pools[index].serverGroup?.scripts.evaluated.insert(script, sha1: sha1) } }
    }

    /// Notes a script of the ``ScriptDirectory``. The master may have changed since it was loaded.
    func found(_ script: [UInt8]) {
        evaluated.insert(script, sha1: Digests.sha1(script.span))
        if group.pool.settings.keepsClients { group.context.noteScriptEvent(.loaded(script), group.pool) }
    }

    func knows(_ digest: [UInt8]) -> Bool { wrapped.script(withDigest: digest) != nil || evaluated.contains(digest) }

    /// Returns the digests that an EVALSHA or SCRIPT EXISTS names.
    static func digests(in bytes: Span<UInt8>, _ request: Request) -> [[UInt8]] {
        if request.kind == .alone { return [[UInt8](bytes.extracting(request.frame.second))] }
        return request.row.flatMap(CommandTable.standard.name) == "script|exists" ? Array(RequestArguments.all(of: bytes).dropFirst(2)) : []
    }

    /// Returns what loads those of these scripts into all masters that only one may have.
    func loads(for bytes: Span<UInt8>, _ request: Request) -> [[UInt8]] {
        let scripts = Self.digests(in: bytes, request).compactMap { evaluated.take($0) }
        for script in scripts where group.map.hasStandaloneRoutes { wrapped.wrap(script) }
        return scripts.map { OwnCommand.encode("SCRIPT", [Array("LOAD".utf8), $0]) }
    }

    /// Notes a change to the scripts, for this loop and for masters to come.
    func note(_ event: ScriptEvent) {
        guard event != .flushed else {
            seen.removeAll()
            evaluated = EvaluatedScripts()
            for member in group.members { _ = member.scripts.note(.flushed) }
            return
        }
        for member in group.members { for form in forms(of: [event], at: member) { _ = member.scripts.note(form) } }
    }

    func load(into members: [UpstreamPool]) {
        for member in members { member.scripts.adopt(forms(of: group.pool.scripts.known, at: member)) }
    }

    func routesChanged(from former: ShardMap) {
        let kept = Self.needs(of: former)
        let needed = Self.needs(of: group.map)
        load(into: group.members.filter { kept[$0.index] != needed[$0.index] })
    }

    private enum Form { case original, wrapped }

    private static func needs(of map: ShardMap) -> [Int: [Form]] {
        Dictionary((map.routes?.pools ?? map.masters).map { ($0, forms(at: $0, map.routes)) }) { first, _ in first }
    }

    private static func forms(at member: Int, _ routes: KeyRoutes?) -> [Form] {
        guard let routes, routes.isStandalone(pool: member) else { return [.original] }
        return routes.areAllStandalone ? [.wrapped] : [.original, .wrapped]
    }

    private func forms(of scripts: [ScriptEvent], at member: UpstreamPool) -> [ScriptEvent] {
        func wrap(_ event: ScriptEvent) -> ScriptEvent? { event.script.map { event.replacingScript(by: wrapped.wrap($0).text) } }
        return Self.forms(at: member.index, group.map.routes).flatMap { $0 == .original ? scripts : scripts.compactMap(wrap) }
    }
}
