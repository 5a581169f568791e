import Bytes
import Forwarding
import RESP
import Routing

/// A transaction between MULTI and EXEC. Its commands are kept as the client has sent them, because only their plans tell which master must
/// run them. All its keys must be in one slot, unless it becomes a ``SplitTransaction``.
///
/// Source: https://redis.io/docs/latest/develop/interact/transactions/
struct QueuedTransaction {
    /// What the commands are planned by.
    struct Rules {
        let map: ShardMap
        let commands: CommandRoutes
        var database = 0
        /// Returns whether a transaction may run in several slots of a pool.
        var splits: (_ pool: Int) -> Bool = { _ in false }
    }

    /// Where a command runs.
    enum Placement: Equatable {
        /// With the command before it.
        case anywhere
        case slot(Int)
        /// A piece of it in the slot of each key, to which so many arguments belong.
        case eachKey(step: Int, MergePolicy)
    }

    enum Verdict: Equatable {
        case queued(Placement)
        /// It is queued, although by the table it is unknown, misplaced, or has a wrong number of arguments. A server knows the right reply.
        case doubtful(Placement)
        /// It gets this error, and EXEC will fail.
        case refused([UInt8])
    }

    /// The default of Redis's `client-query-buffer-limit`.
    private static let bytesMax = 1 << 30

    let multi: [UInt8]
    /// The commands after MULTI, and where each runs.
    private(set) var commands: [UInt8] = []
    private(set) var placements: [Placement] = []
    /// The slot of the first key; nil while there is none.
    private(set) var slot: Int?
    private(set) var isSplit = false
    /// Those that only read or write one key: where they are in ``commands``.
    private(set) var singleKeyCommands: [(bytes: Range<Int>, slot: Int)] = []
    /// Commands that the other masters of these pools get as well, once the transaction has run.
    private(set) var followers: [TransactionFollowers.Command] = []
    private(set) var isAborted = false

    /// - Parameter slot: that of the watched keys.
    init(multi: [UInt8], slot: Int? = nil) {
        self.multi = multi
        self.slot = slot
        commands.reserveCapacity(1000)
        placements.reserveCapacity(16)
        singleKeyCommands.reserveCapacity(16)
    }

    /// Queues `commands` again, by other rules.
    init(multi: [UInt8], commands: [UInt8], _ rules: Rules) {
        self.init(multi: multi)
        KeptRequest.forEach(in: commands.span, countMax: .max) { bytes in
            if let request = Request(kept: bytes, rules.commands) { _ = add(bytes, request, rules) }
        }
    }

    mutating func abort() { isAborted = true }

    mutating func add(_ bytes: Span<UInt8>, _ request: Request, _ rules: Rules) -> Verdict {
        let verdict = judge(bytes, request, rules)
        switch verdict {
        case .refused: isAborted = true
        case .queued(let placement), .doubtful(let placement):
            placements.append(placement)
            commands.append(bytes)
        }
        return verdict
    }

    private mutating func judge(_ bytes: Span<UInt8>, _ request: Request, _ rules: Rules) -> Verdict {
        guard commands.count + bytes.count <= Self.bytesMax else { return .refused(ClusterReply.transactionTooLarge) }
        let (route, traits) = rules.commands.route(at: request.row)
        let fits = traits.accepts(argumentCount: request.frame.argumentCount)
        guard traits.isKnown, fits || route.followsKeys && request.frame.argumentCount > abs(traits.arity) else { return .doubtful(.anywhere) }
        if request.kind == .multi || request.kind == .watch { return .doubtful(.anywhere) }
        if let refusal = Self.refusalOfConnectionCommand(bytes, request, database: rules.database) { return .refused(refusal) }
        var placement = Placement.anywhere
        switch Self.plan(bytes, request, rules) {
        case .slot(let next):
            if let refusal = extend(to: next, splitting: slot ?? next != next, rules) { return .refused(refusal) }
            placement = .slot(next)
            if case .firstArgument = route, rules.map.dividesPlainly, request.kind == .read || request.kind == .plain {
                singleKeyCommands.append((commands.count..<(commands.count + bytes.count), next))
            }
        case .acrossSlots, .split:
            guard case .split(let merge) = route, (request.frame.argumentCount - 1) % traits.keyStep == 0 else {
                return .refused(ClusterReply.crossSlot)
            }
            if let refusal = extend(to: rules.map.slot(of: bytes.extracting(request.frame.second)), splitting: true, rules) {
                return .refused(refusal)
            }
            placement = .eachKey(step: traits.keyStep, merge)
        case _ where traits.flags.contains(.noMulti): return .refused(ClusterReply.notInMulti)
        case .every(let route, let pools) where TransactionFollowers.canFollow(route):
            guard !isSplit else { return .refused(ClusterReply.wholeInMulti) }
            followers.append(TransactionFollowers.Command(request: [UInt8](bytes), position: placements.count, route: route, pools: pools))
        case .every, .scan, .sweep: return .refused(rules.map.hasClusters ? ClusterReply.wholeInMulti : ClusterReply.poolsInMulti)
        case .refused(let refusal): return .refused(refusal.reply)
        case .oneMaster, .anyMaster, .channelMaster: break
        }
        return fits ? .queued(placement) : .doubtful(placement)
    }

    /// Returns the ``Plan`` of a command, with one slot wherever that is enough.
    private static func plan(_ bytes: Span<UInt8>, _ request: Request, _ rules: Rules) -> Plan {
        switch Plan(bytes, request, rules.map, rules.commands) {
        case .split: Plan(keysOf: bytes, rules.commands.route(at: request.row).traits, rules.map, rules.commands)
        case .scan where rules.map.pools.count == 1 && !rules.map.hasClusters: .slot(ShardMap.slot(inPool: rules.map.pools[0].index))
        case .sweep(let slots) where slots.count == 1: .slot(slots[0])
        case let plan: plan
        }
    }

    /// These would hold for one link only.
    private static func refusalOfConnectionCommand(_ bytes: Span<UInt8>, _ request: Request, database: Int) -> [UInt8]? {
        let second = bytes.extracting(request.frame.second)
        switch request.kind {
        case .auth, .hello: return ClusterReply.notInMulti
        case .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe, .monitor, .clientReply, .clientTracking,
            .clientSetName, .clientGetName, .clientID, .namesClient:
            return ClusterReply.connectionInMulti
        case .spending where request.isAboutClients && ASCII.equalsIgnoringCase(second, "LIST"): return ClusterReply.connectionInMulti
        case .select where Decimal.parse(second) != Int64(database): return ClusterReply.connectionInMulti
        default: return nil
        }
    }

    /// Adds a slot. Returns the error if the transaction cannot run there as well.
    private mutating func extend(to next: Int, splitting: Bool, _ rules: Rules) -> [UInt8]? {
        let first = slot ?? next
        if splitting {
            let pool = rules.map.pool(ofSlot: first)
            guard pool == rules.map.pool(ofSlot: next), rules.splits(pool) else { return rules.map.refusal(ofSlots: first, next) }
            guard followers.isEmpty else { return ClusterReply.wholeInMulti }
            isSplit = true
        }
        slot = first
        return nil
    }
}
