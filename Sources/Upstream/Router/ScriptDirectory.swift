import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP
import Routing

/// Keeps the texts of loaded scripts in a hash beside the keys of a standalone route, and looks them up for one ``Router``.
///
/// The servers know a wrapped script by another digest than its client, and only the text leads from one to the other. Without the hash, a
/// script would be unknown to other instances and after a restart.
final class ScriptDirectory {
    private static let digestBytes = 40
    /// A full hash begins anew: some programs load a new script for each call.
    private static let entriesMax = 4096
    private static let store = Array(
        "if redis.call('HLEN', KEYS[1]) >= \(entriesMax) then redis.call('UNLINK', KEYS[1]) end return redis.call('HSETNX', KEYS[1], ARGV[1], ARGV[2])"
            .utf8)

    private unowned let router: Router
    private var isAsking = false
    /// The digests that were looked up for the requests in flight.
    private var asked: Set<[UInt8]> = []

    init(_ router: Router) { self.router = router }

    /// Returns whether the request must wait for the texts of scripts that it names.
    func delays(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        guard !isAsking else { return true }
        let scripts = router.group.scripts
        let unknown = GroupScripts.digests(in: bytes, request).filter { $0.count == Self.digestBytes && !scripts.knows($0) }
        guard !asked.isSuperset(of: unknown) else { return false }
        asked = Set(unknown)
        isAsking = true
        send("HMGET", [key] + unknown.map { $0.map(ASCII.lowercased) }) { [unowned self] reply in
            for case .bulkString(let script) in ReplyValue(reply.span)?.elements ?? [] { router.group.scripts.found(script) }
            isAsking = false
        }
        return isAsking
    }

    /// Lets the next requests look again: another instance may have loaded a script meanwhile.
    func forgetAbsences() { if !asked.isEmpty { asked = [] } }

    /// Follows a SCRIPT LOAD or SCRIPT FLUSH.
    func note(_ event: ScriptEvent) {
        router.links.mayWrite = true
        guard let script = event.script else { return send("UNLINK", [key]) }
        let digest = router.group.scripts.wrapped.wrap(script).clientDigest
        send("EVAL", [Self.store, Array("1".utf8), key, digest, script])
    }

    private var server: StandaloneServer? { router.session.map.routes?.standaloneServers.first }
    private var key: [UInt8] { Array("mastergate:scripts:".utf8) + (server?.hashTag ?? []) }

    private func send(_ name: String, _ arguments: [[UInt8]], answered: @escaping ([UInt8]) -> Void = { _ in }) {
        guard let slot = server?.slot(in: router.session.map) else { return answered([]) }
        router.session.ask(OwnCommand.encode(name, arguments), slot: slot, now: router.context.loop.nowMilliseconds, answered: answered)
    }
}
