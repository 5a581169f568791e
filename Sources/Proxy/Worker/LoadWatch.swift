import EventLoop
import Forwarding
import Upstream

/// Measures the load of one worker loop and reports it to the first one, which forms the ``LoopGroups``.
final class LoadWatch {
    private static let intervalMilliseconds = 100
    /// With this much idle time, in percent of one core, another loop can run without taking time from anybody.
    private static let spareMin = 70

    private let context: LoopContext
    private let peers: Worker.Peers
    private var groups: LoopGroups
    private var last = (at: MonotonicClock.nowMicroseconds(), worked: ProcessorTime.ofThread())
    private var lastIdle: Int?

    init(_ context: LoopContext, _ peers: Worker.Peers, loopCount: Int) {
        (self.context, self.peers, groups) = (context, peers, LoopGroups(loopCount: loopCount))
    }

    /// Call it at least twice in an interval.
    func sweep() {
        let now = MonotonicClock.nowMicroseconds()
        let elapsed = now - last.at
        guard elapsed > Self.intervalMilliseconds * 750 else { return }
        let worked = ProcessorTime.ofThread()
        let (index, load) = (context.index, (worked - last.worked) * 100 / elapsed)
        last = (now, worked)
        if index > 0, load != groups.loads[index] { peers.mailboxes.first?.post { $0.loadWatch?.groups.loads[index] = load } }
        groups.loads[index] = load
        if index == 0 { formGroups(elapsed) }
    }

    private func formGroups(_ elapsedMicroseconds: Int) {
        let (former, idle) = (groups.size, ProcessorTime.idle())
        var hasSpareCore = true
        if let idle, let lastIdle { hasSpareCore = idle - lastIdle >= elapsedMicroseconds * Self.spareMin / 100_000 }
        lastIdle = idle
        groups.look(fill: context.settings.threadFillPercent, hasSpareCore: hasSpareCore)
        guard groups.size != former else { return }
        context.log.debug("loops regrouped", metadata: ["group_size": "\(groups.size)", "loads": "\(groups.loads)"])
        for mailbox in peers.mailboxes { mailbox.post { [size = groups.size] in $0.context.regroup(size: size) } }
    }
}
