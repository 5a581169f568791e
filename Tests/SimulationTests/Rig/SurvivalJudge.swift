import RESP

/// Sees that confirmed writes are kept: two servers have had each before it is acknowledged, and the last master has it exactly once.
struct SurvivalJudge {
    private unowned let world: World
    private var violations: [String] = []

    init(_ world: World) { self.world = world }

    mutating func replyArrived(_ reply: ReplyValue, to command: ModelClient.Command) {
        guard reply.isResult else { return }
        for value in command.values where world.servers.count(where: { $0.hasEverHad(value) }) < 2 {
            violations.append("at \(command.answeredAt) \(value) is acknowledged before a replica has it")
        }
    }

    /// - Parameter faultCount: how many faults have endangered the data.
    func verdict(faultCount: Int) -> [String] {
        var violations = violations
        var stored: Set<String> = []
        for value in (world.rightMaster?.data.lists ?? [:]).values.joined() where !stored.insert(value).inserted {
            violations.append("\(value) is in the data twice")
        }
        let lost = world.clients.flatMap(\.acknowledged).filter { !stored.contains($0) }
        guard !lost.isEmpty else { return violations }
        let exceptions = world.judge.exceptions
        let servesStaleMaster = world.flags["failover-empty-master"] == "serve"
        if !exceptions.grant(.uncheckedMaster, if: servesStaleMaster && faultCount > 0), !exceptions.grant(.severalFaults, if: faultCount > 1) {
            violations.append("\(lost.count) confirmed writes are lost, such as \(lost[0])")
        }
        return violations
    }
}
