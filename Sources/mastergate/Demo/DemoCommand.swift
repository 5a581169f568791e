import ArgumentParser
import EventLoop
import LocalCluster

struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Start a master, two replicas, three sentinels and Mastergate on loopback, to try it out.",
        discussion: """
            With --cluster it is a Redis Cluster of 3 masters and 3 replicas instead, which clients see as one server. \
            Needs redis-server in PATH, or Debian's package redis-tools. Everything lives in a temporary folder and ends with the demo, \
            also when it is killed.
            """)

    @Flag(help: "Start a Redis Cluster instead of a master with sentinels.")
    var cluster = false

    @Flag(help: "Kill the master with SIGKILL, show what happens, how long writes were held and how many were lost, then end.")
    var failover = false

    @Flag(help: "Do the same without a person: exit 0 only if reads and writes work through both fronts afterwards.")
    var once = false

    enum Confirmation: String, ExpressibleByArgument, CaseIterable { case none, replicas }

    @Option(help: "With replicas, Mastergate holds the reply to a write until the replicas have it, so that --failover loses none.")
    var writesConfirm = Confirmation.none

    enum Leader: String, ExpressibleByArgument, CaseIterable { case redis, mastergate }

    @Option(help: "With mastergate, Mastergate leads the failover as soon as the master's process ends.")
    var failoverLeader = Leader.redis

    func run() throws {
        guard RedisProgram.isInstalled else {
            throw ExitCode.failure.saying(
                "demo: \(RedisProgram.name) is not found. Install it (apt install redis-tools), or name it in the variable REDIS_SERVER.\n")
        }
        TerminationSignals.block()
        // A new master needs a replica for confirmed writes.
        let replicaCount = writesConfirm == .replicas ? 2 : 1
        do {
            let demo = try Demo(
                cluster ? LocalShards.forDemo(replicasPerMaster: replicaCount) : LocalCluster.forDemo(),
                options: ["--writes-confirm", writesConfirm.rawValue, "--failover-leader", failoverLeader.rawValue], isInteractive: !once && !failover
            )
            defer { demo.stop() }
            if once || failover {
                try demo.showFailover(isLed: failoverLeader == .mastergate)
            } else {
                try demo.serveUntilInterrupted()
            }
        } catch is DemoInterrupted {
            throw ExitCode(130)
        } catch {
            throw ExitCode.failure.saying("demo: \(error)\n")
        }
    }
}

/// Thrown when Ctrl-C or SIGTERM ends the demo.
struct DemoInterrupted: Error {}
