import Bytes
import Observability

/// A master with its replicas. Sentinels and a fixed list yield one, a cluster yields several, and routes yield none.
package struct Shard {
    /// Where the list of replicas comes from.
    package enum Source {
        /// The sentinels or the cluster.
        case deciders
        case configuration
        /// Only the master is configured.
        case nowhere
    }

    /// The index of the pool of links to the master.
    let pool: Int
    let master: Endpoint?
    package let replicas: [Replica]
    package let source: Source

    /// The replicas that are worth asking.
    var followers: [Endpoint] { replicas.filter { !$0.isFormerMaster }.map(\.endpoint) }
}
