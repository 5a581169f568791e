import Forwarding
import RESP

/// Completes what is known of a command that the built-in table does not settle, by what the masters say of it.
struct CommandLookup {
    enum Verdict {
        case known
        /// The request must wait for the masters.
        case awaited
        /// Its keys decide its pool, and nobody tells them. In the wrong pool it would run without an error.
        case keysUnknown
    }

    private static let turnMilliseconds = 100

    /// The last row that the built-in table settles. Most clients repeat their commands.
    private var settledRow = -1
    /// Since when the next request waits, in monotonic milliseconds; nil if it does not.
    private var since: Int?

    var isWaiting: Bool { since != nil }

    @inline(__always) mutating func verdict(on request: inout Request, _ bytes: Span<UInt8>, for router: Router) -> Verdict {
        request.row == settledRow ? .known : lookUp(&request, bytes, router)
    }

    @inline(never) private mutating func lookUp(_ request: inout Request, _ bytes: Span<UInt8>, _ router: Router) -> Verdict {
        let (name, second) = (bytes.extracting(request.frame.name), bytes.extracting(request.frame.second))
        let (context, map) = (router.context, router.group.map)
        let table = context.commands.catalog.table
        if request.row.map(table.isContainer) != false {
            request.row = table.place(of: name, second: second)
            if request.kind == .unknown { request.kind = context.kinds.kind(of: name, second: second) }
        }
        let withoutKeys = map.routes?.hasPrefixes == true ? Verdict.keysUnknown : .known
        if let question = context.commands.catalog.question(about: name, at: request.row) {
            switch ask(question, router) {
            case .awaited: return .awaited
            case .absent: return .known
            case .untold: return request.row.map(table.isContainer) == false ? .known : withoutKeys
            }
        }
        since = nil
        guard let row = request.row else { return .known }
        guard table[row].flags.contains(.learned) else {
            if !table.isContainer(row) { settledRow = row }
            return .known
        }
        router.session.learned = context.commands.routes(extending: map.commands)
        return CommandKeys.all(of: bytes, in: .options, table) != nil ? .known : withoutKeys
    }

    private mutating func ask(_ name: String, _ router: Router) -> LearnedCommands.Verdict {
        // No command has such a name. Questions are paced, so a pipeline of them would wait long for its refusals.
        if name.utf8.contains(0) { return .absent }
        let (group, state) = (router.group, router.links.state)
        // The master refuses this client whatever it sends.
        if state.identity == 0, group.spokesman?.access.isKnownToWantPassword() == true { return .absent }
        let began = since ?? router.context.loop.nowMilliseconds
        let turn = (router.context.loop.nowMilliseconds - began) / (Self.turnMilliseconds + 2 * group.pool.pace.usualReplyMilliseconds)
        // The nodes of a cluster have the same commands. They are asked in turn, because one may be busy.
        let asked = group.map.pools.compactMap { pool in
            let masters = group.pools(pool.masters)
            let serving = masters.filter(\.isServing)
            return serving.isEmpty ? masters.first : serving[turn % serving.count]
        }
        let verdict = router.context.commands.verdict(on: name, at: asked, since: began, for: group.pool, identity: state.identity)
        since = verdict == .awaited ? began : nil
        return verdict
    }
}
