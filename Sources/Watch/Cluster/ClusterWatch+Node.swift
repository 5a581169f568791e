import Bytes
import EventLoop
import Routing
import Servers

extension ClusterWatch {
    /// One address at which a node is asked. A node that has moved, or is a seed by name, has several.
    final class Node {
        let endpoint: Endpoint
        /// The endpoint's name leads to several nodes. It helps to find them, and stands for none of them.
        var isShared = false
        var id: String?
        /// Whether it has answered, failed or been late.
        var isTried = false
        /// For its map, and for its role.
        var interest: ServerInterest?
        var pulse: ServerInterest?
        /// Its last role, without offsets; nil if it has not told that.
        var role: ServerRole?
        /// When and on which connection it was last asked for the map.
        var mapAskedAt = 0
        var mapConnectionNumber = 0
        /// What it has said of itself in that map.
        var ownEntry: ClusterReport.Node?
        /// Whether the server there is no node of this cluster.
        var isShutOut = false
        var record: ServerRecord? { interest?.observer.record }
        /// Its last report; nil while it does not answer, or is a stranger.
        var report: ClusterReport? { isAnswering && !isShutOut ? record?.cluster : nil }
        var suspects: Set<String> { record?.suspects ?? [] }
        var health: ServerState { interest?.observer.state ?? .unknown }
        /// The name by which TLS has checked it.
        var serverName = ""
        /// The route of the loops' links to it; nil until it has been a master.
        var links: WatchContext?
        /// The same while it is a replica; see ``NodeRole/standby``.
        var standbyLinks: WatchContext?
        /// Where it was last found to belong to this cluster.
        var address: SocketAddress?
        /// Whether it tells the map, if only slowly.
        var isAnswering: Bool { interest?.observer.isAnswering == true && record?.cluster != nil }
        var isPrompt: Bool { isAnswering && state.isAnswering }
        /// The id of its master, or its own.
        var shardID: String? { masterID ?? id }
        /// The id of its master, if it is a replica.
        var masterID: String?
        /// The id of the master that has taken its slots.
        var successorID: String?
        /// The route to the master whose slots it has taken, until its own is open.
        var predecessor: WatchContext?
        /// Whether it is a master without slots, which may be given keys at any moment.
        var isEmptyMaster = false
        /// What it said of itself last.
        var state = ClusterMap.MasterState()
        /// See ``ClusterMap/MasterState``.
        var gainedAt = 0
        var isLoading = false
        var givesSlotsUntil = 0
        /// The number of slots in its last report.
        var slotCount = 0
        /// The ids of the masters that have slots in its report.
        var namedOwners: Set<String> = []
        /// The id that it had before a stranger took its address.
        var displacedID: String?
        /// The name that redirections may use instead of its address.
        var hostname: String?
        var namedAt: Int
        var trouble: String?
        /// What has been logged since it answered last. Reasons alternate, and each is worth one line.
        var toldTroubles: Set<String> = []
        /// When to cut the links to it, because it owns no slots any longer.
        var closesAt: Int?

        /// What it knows of each other master, by id. `reachedAt` is in monotonic milliseconds, and never too late.
        private(set) var sightings: [String: (heardAt: Int, reachedAt: Int, isSuspected: Bool)] = [:]
        private(set) var askedAt = 0

        /// Notes its report to a question from `askedAt`. Its clock may be ahead, so a time counts only from when it was seen to change.
        func noteSightings(_ report: ClusterReport, askedAt: Int, now: Int) {
            let (former, wall) = (exchange(&sightings, with: [:]), MonotonicClock.wallMilliseconds())
            for other in report.nodes where other.isMaster && !other.isMyself {
                let known = former[other.id]
                let reachedAt = known.map { other.heardAt > $0.heardAt ? min(self.askedAt, now - (wall - other.heardAt)) : $0.reachedAt } ?? 0
                sightings[other.id] = (other.heardAt, reachedAt, other.isSuspected || other.hasFailed)
            }
            self.askedAt = askedAt
        }

        init(_ endpoint: Endpoint, now: Int) {
            self.endpoint = endpoint
            namedAt = now
        }

        func cancelQuestions() {
            interest?.cancel()
            pulse?.cancel()
        }

        /// Orders the addresses of one node: the best one answers, and was named last.
        static func isWorse(_ one: Node, than other: Node) -> Bool {
            (one.isAnswering ? 1 : 0, one.namedAt) < (other.isAnswering ? 1 : 0, other.namedAt)
        }
    }
}
