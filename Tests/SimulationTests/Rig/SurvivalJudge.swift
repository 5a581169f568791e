import RESP

@testable import Proxy
@testable import Watch

/// Sees that confirmed writes are kept: two servers have had each before it is acknowledged, and the last master has it exactly once.
///
/// A write may be lost only if no server that the proxy can reach has it, or in a case that the manual lists. So while the proxy's master
/// lacks a write, the judge follows who has it.
final class SurvivalJudge {
    private static let sampleMilliseconds = 20
    /// How long the proxy may take to notice a master, and to fence it, on the slowest network.
    private static let reactionMilliseconds = 200

    private unowned let world: World
    private unowned let proxy: VirtualProxy
    private var violations: [String] = []
    /// The process and the history of the master that was last examined.
    private var examined: [String] = []
    /// The histories of the masters that the proxy has served.
    private var servedHistories: Set<String> = []
    /// The writes that this master lacks, each with the processes in reach that have it.
    private var endangered: [String: [(process: ModelProcess, tellsOffset: Bool)]] = [:]
    /// The writes that have been given up, and the excuses for those that have one.
    private var judged: Set<String> = []
    private var excuses: [String: Exception] = [:]
    /// Since when the proxy could have acted on that master, and since when it has accepted that master.
    private var watchedSince: Int?
    private var servedSince: Int?
    /// The first obstacle to a replacement of that master.
    private var excuse: Exception?

    init(_ world: World, _ proxy: VirtualProxy) {
        self.world = world
        self.proxy = proxy
        ModelProcess(world.timeline).every(Self.sampleMilliseconds) { [weak self] in self?.sample() }
    }

    private var now: Int { world.timeline.now }
    private var isServed: Bool { now - (servedSince ?? now) >= Self.reactionMilliseconds }

    func replyArrived(_ reply: ReplyValue, to command: ModelClient.Command) {
        guard reply.isResult else { return }
        for value in command.values where world.servers.count(where: { $0.hasEverHad(value) }) < 2 {
            violations.append("at \(command.answeredAt) \(value) is acknowledged before a replica has it")
        }
    }

    func verdict() -> [String] {
        var violations = violations
        var stored: Set<String> = []
        for value in (world.rightMaster?.data.lists ?? [:]).values.joined() where !stored.insert(value).inserted {
            violations.append("\(value) is in the data twice")
        }
        let lost = world.clients.flatMap(\.acknowledged).filter { !stored.contains($0) }
        guard !world.judge.exceptions.grant(.uncheckedMaster, if: !lost.isEmpty && world.flags["failover-empty-master"] == "serve") else {
            return violations
        }
        for excuse in Set(lost.compactMap { excuses[$0] }) {
            world.judge.exceptions.grant(excuse)
        }
        let avoidable = lost.filter { excuses[$0] == nil }
        return violations + avoidable.prefix(1).map { "\(avoidable.count) confirmed writes are lost that a server in reach had, such as \($0)" }
    }

    private func isInReach(_ host: ModelHost, _ process: ModelProcess) -> Bool { process.isRunning && host.side == proxy.host.side }

    private func sample() {
        let adopted = world.servers.first { $0.endpoint == proxy.master }
        guard let master = adopted, master.isMaster, !master.isLoading, isInReach(master.host, master.process), proxy.process.isRunning else {
            watchedSince = nil
            servedSince = nil
            return
        }
        if exchange(&examined, with: [master.runID, master.data.historyID]) != examined { examine(master) }
        watchedSince = watchedSince ?? now
        let isAdmitted = proxy.pool.context.routes.hasPlace && !proxy.holds.contains(.restart)
        servedSince = isAdmitted ? servedSince ?? now : nil
        if isServed { servedHistories.insert(master.data.historyID) }
        if !endangered.isEmpty { followHolders(beside: master) }
    }

    private func examine(_ master: ModelRedis) {
        let stored = Set(master.data.lists.values.joined())
        let lacking = world.clients.flatMap(\.acknowledged).filter { !stored.contains($0) && !judged.contains($0) }
        endangered = Dictionary(uniqueKeysWithValues: lacking.map { ($0, []) })
        excuse = nil
        watchedSince = nil
        servedSince = nil
    }

    private func followHolders(beside master: ModelRedis) {
        let others = world.servers.filter { $0 !== master }.map { (server: $0, values: Set($0.data.lists.values.joined())) }
        let isWatched = now - (watchedSince ?? now) >= Self.reactionMilliseconds
        excuse = excuse ?? obstacle
        for (value, former) in endangered {
            let holders = others.filter { $0.values.contains(value) }.map(\.server)
            let inReach = holders.filter { isInReach($0.host, $0.process) && !$0.isLoading && !$0.isBusy }
            endangered[value] = inReach.map { ($0.process, tellsOffset($0)) }
            let isProvable = former.contains(where: \.tellsOffset) || inReach.contains(where: tellsOffset)
            let excuse = isProvable ? excuse : .forgottenOffset
            if holders.isEmpty {
                // A server that still runs has copied the master.
                let wasOverwritten = former.contains(where: \.process.isAlive)
                end(value, by: !wasOverwritten ? .noSurvivor : isWatched ? excuse : .unwatchedMaster)
            } else if isServed {
                end(value, by: inReach.isEmpty ? .noSurvivor : excuse)
            }
        }
    }

    /// Whether `server` can show its writes. A start from an append-only file begins a history that nobody knows.
    private func tellsOffset(_ server: ModelRedis) -> Bool {
        !servedHistories.isDisjoint(with: [server.data.historyID, server.data.former?.id ?? ""])
    }

    /// What the manual lists that keeps a master from being replaced.
    private var obstacle: Exception? {
        guard world.servers.allSatisfy(\.tellsOffset) else { return .noOffsets }
        return nil
    }

    private func end(_ value: String, by excuse: Exception?) {
        if endangered.count == 1 { world.timeline.note("\(value) and others are given up: \(excuse.map { "\($0)" } ?? "without an excuse")") }
        endangered[value] = nil
        excuses[value] = excuse
        judged.insert(value)
    }
}
