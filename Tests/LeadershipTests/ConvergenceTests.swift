import Bytes
import Sentinel
import Testing

@testable import Leadership

/// The first server was the master, and the second one is now.
@Suite("Finishing a change of master") struct ConvergenceTests {
    private struct Group {
        var convergence: Convergence
        var now = 0
        var master = replicationReport("role:master\nmaster_replid:present\nmaster_replid2:stream")!

        init(members: [Int] = [1, 3, 4], isDemoted: Bool = false) {
            convergence = Convergence(former: endpoint(1), isDemoted: isDemoted, failoverTimeoutMilliseconds: 60_000, now: 0)
            convergence.membersListed(Set(members.map(endpoint)))
        }

        mutating func hears(_ testimonies: ReplicaTestimony..., following source: Convergence.Source = .formerMaster) {
            now += 10
            for testimony in testimonies {
                convergence.testified(testimony, following: testimony.replication.isMaster ? .nobody : source, askedAt: now)
            }
        }

        mutating func orders(confirmedAfter milliseconds: Int = 1, monitored: Set<String> = [], hasLeadingSentinel: Bool = false) -> [Endpoint] {
            convergence.orders(
                in: .init(
                    confirmedSince: now + milliseconds, master: master, monitoredProcesses: monitored, parallelSyncs: 1,
                    hasLeadingSentinel: hasLeadingSentinel))
        }
    }

    private func master(_ number: Int, process: String? = nil, continuing history: String = "stream") -> ReplicaTestimony {
        ReplicaTestimony(
            endpoint(number), id: process ?? "r\(number)", replicationReport("role:master\nmaster_replid:own\nmaster_replid2:\(history)")!)
    }

    @Test("a former master is demoted each time that it returns, but only after the sentinels have been asked again") func formerMaster() {
        var group = Group()
        for process in ["second", "third"] {
            group.hears(master(1, process: process))
            #expect(group.orders(confirmedAfter: 0) == [])
            #expect(group.orders(hasLeadingSentinel: true) == [])
            #expect(group.orders() == [endpoint(1)])
            #expect(group.orders() == [])
        }
    }

    @Test("replicas follow in turns, the best first, and one that was away gets its turn too") func turns() {
        var group = Group(members: [3, 4, 5])
        group.hears(replica(3), replica(4, offset: 101))
        #expect(group.orders() == [], "the fifth may be syncing")
        group.convergence.connectionEnded(to: endpoint(5), isLost: true)
        #expect(group.orders(hasLeadingSentinel: true) == [])
        #expect(group.orders() == [endpoint(4)])
        group.hears(replica(4), following: .master)
        #expect(group.orders() == [])
        group.hears(replica(4, link: "up"), following: .master)
        #expect(group.orders() == [endpoint(3)])
        group.hears(replica(3, link: "up"), following: .master)
        group.hears(replica(5, history: "loaded"))
        #expect(group.orders() == [endpoint(5)])
    }

    @Test("a server with any other role than its former one is left alone") func leftAlone() {
        var group = Group(members: [1, 3, 4, 5])
        group.hears(replica(4), following: .master)
        group.hears(replica(1), replica(5), following: .other)
        group.hears(master(3), replica(4))
        #expect(group.orders() == [])
        group.hears(master(1, process: "restarted"))
        #expect(group.orders() == [])
    }

    @Test("a master without a history is demoted only if a sentinel is connected to it, and its replica after that") func stranger() {
        var group = Group(members: [1, 3])
        group.hears(master(1, process: "new", continuing: "0"), replica(3, history: "own", link: "up"))
        #expect(group.orders(monitored: ["r1"]) == [])
        #expect(group.orders(monitored: ["new"]) == [endpoint(1)])
        group.hears(replica(1), following: .master)
        #expect(group.orders() == [endpoint(3)])
    }

    @Test("a master of another group, or one that has been promoted again, is left alone", arguments: ["foreign", "present"])
    func otherHistory(history: String) {
        var group = Group()
        group.hears(master(1, continuing: history))
        #expect(group.orders(monitored: ["r1"]) == [])
    }

    @Test(
        "after a restart of both, the former master follows only if the master still has what it took over",
        arguments: ["present", "0", "foreign"], ["stream", "present"])
    func restartOfBoth(masterContinues: String, formerContinues: String) {
        var group = Group()
        group.convergence.masterReported(group.master)
        group.master = replicationReport("role:master\nmaster_replid:restarted\nmaster_replid2:\(masterContinues)")!
        group.hears(master(1, process: "second", continuing: formerContinues))
        #expect(group.orders(monitored: ["second"]) == (masterContinues == "present" && formerContinues == "stream" ? [endpoint(1)] : []))
    }

    @Test("a master that loads is awaited beyond the end, and one that shuts down is not disturbed") func loading() {
        var group = Group()
        var former = master(1)
        former.isShuttingDown = true
        group.hears(former)
        #expect(group.orders() == [] && group.convergence.isOver(now: 60_000))
        former = master(1, process: "second")
        former.isLoading = true
        group.now = 59_000
        group.hears(former)
        #expect(group.orders() == [] && !group.convergence.isOver(now: 60_000))
        former.isLoading = false
        group.hears(former)
        #expect(group.orders() == [endpoint(1)])
    }

    @Test("a demoted master has its clients disconnected once, and one that refuses is not asked again") func once() {
        var group = Group(isDemoted: true)
        for expected in [[endpoint(1)], []] {
            group.hears(replica(1), following: .master)
            #expect(group.orders(hasLeadingSentinel: true) == expected)
        }
        group = Group()
        group.hears(master(1, process: "second"))
        #expect(group.orders() == [endpoint(1)])
        group.convergence.refused(by: endpoint(1))
        group.hears(master(1, process: "second"))
        #expect(group.orders() == [])
    }
}
