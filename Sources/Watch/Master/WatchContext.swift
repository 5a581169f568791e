import Certificates
import Durability
import EventLoop
import Logging
import Observability
import Routing
import Sentinel
import Settings

/// Receives the watch's findings, and provides the loops' counters.
package protocol WatchEvents: ContactEvents {
    func topologyChanged(_ topology: Topology, ofPool pool: Int)
    /// Gives the loops a pool of links to a node of the cluster `pool`, and returns what its watch needs.
    func makeNode(ofPool pool: Int, named name: String, as role: NodeRole) -> WatchContext
    /// Cuts the links of such a node. A later node may get its pool.
    func dropNode(_ node: WatchContext)
    /// Other servers may answer reads in place of the master of `pool`; nil for none.
    func readServersChanged(_ servers: ReadServers?, ofPool pool: Int)
    /// The masters or slots of the cluster `pool` have changed.
    func clusterChanged(_ map: ClusterMap, ofPool pool: Int)
    /// A pool has other ``PoolWatch/routing`` without a reload.
    func routingChanged()
    /// The master of `pool` has this replication offset, so a link that finds less has reached another process. 0 ends that check.
    func masterReached(_ offset: UInt64, ofPool pool: Int)
    /// Passes `answer` to one loop, or to all for nil.
    func tell(loop: Int?, _ answer: ConfirmationAnswer, ofPool pool: Int)
    /// Passes the sum of all loops' counters for a pool to `done`, on the control loop.
    func collectCounters(ofPool pool: Int, _ done: @escaping (PoolCounters) -> Void)
    /// Passes to `done` how many commands are in flight while nothing more is sent to the master. Blocking commands are left out.
    func countInFlight(atHeldPool pool: Int, _ done: @escaping (Int) -> Void)
}

/// What the watch of one pool needs beyond its servers: the route to the worker loops, and what is known of the master's data.
package final class WatchContext: ServerContext {
    /// The pool's index.
    package let pool: Int
    package let routes: RoutePublisher
    package private(set) lazy var replication = ReplicationWatch(self)
    /// For a Redis Cluster, those of all its masters.
    package internal(set) var losses = WriteLosses()
    var lastRescue: RescueOutcome?
    var seenChange: SeenChange?
    /// The restoration that an operator has allowed through this instance.
    var allowedRestore: RestorePermit.Grant?
    unowned let events: any WatchEvents
    /// Whether the watch must change nothing at Redis. ``replication`` sets markers and replaces masters, so then it learns of no master.
    package var isReadOnly = false { didSet { routes.replication = isReadOnly ? nil : replication } }
    package override internal(set) var settings: Settings {
        didSet {
            // A link confirms writes for all its life, or never. The loops get the settings at the end of this turn.
            let (writes, former) = (settings.redis.writes, oldValue.redis.writes)
            if former.areConfirmed, !writes.areConfirmed { replication.confirmationEnds() }
            let hasOtherReplacement: Bool = settings.redis.replacesEmptyMaster != oldValue.redis.replacesEmptyMaster
            if writes.reportsLosses != former.reportsLosses || hasOtherReplacement { replication.connect() }
            if writes.areConfirmed != former.areConfirmed || writes.holdsReads != former.holdsReads { loop.atTurnEnd { [routes] in routes.reopen() } }
        }
    }

    package init(
        _ loop: EventLoop, _ log: Logger, pool: Int, _ settings: Settings, _ tls: UpstreamTLSContexts, _ lookups: NameLookups,
        _ sink: any RouteSink, _ events: any WatchEvents
    ) {
        self.pool = pool
        self.events = events
        routes = RoutePublisher(pool: pool, to: sink, log)
        super.init(loop, log, settings, tls, lookups, events)
        routes.replication = replication
    }

    func publish(_ topology: Topology) { events.topologyChanged(topology, ofPool: pool) }
}
