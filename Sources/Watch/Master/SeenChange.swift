import Bytes
import Leadership
import Sentinel

/// The last change of master that this instance has seen, and how far it has got. It outlives the watch, which a reload may replace.
final class SeenChange {
    let master: MasterClaim
    let former: Endpoint
    /// Whether this instance has sent the former master a plain REPLICAOF.
    let isDemoted: Bool
    /// What its replicas have called the former master.
    let formerSpellings: Set<Endpoint>
    var convergence: Convergence

    init(to master: MasterClaim, from former: Endpoint, isDemoted: Bool, formerSpellings: Set<Endpoint>, failoverTimeoutMilliseconds: Int, now: Int) {
        self.master = master
        self.former = former
        self.isDemoted = isDemoted
        self.formerSpellings = formerSpellings
        convergence = Convergence(former: former, isDemoted: isDemoted, failoverTimeoutMilliseconds: failoverTimeoutMilliseconds, now: now)
    }
}
