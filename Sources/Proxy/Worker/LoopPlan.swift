import Access
import Cache
import EventLoop
import Gateway
import Routing
import Settings
import Upstream
import Watch

/// All pools and services, as every loop must know them. Immutable: a reload creates another one.
struct LoopPlan: Sendable {
    struct Pool: Sendable {
        enum Kind: Equatable {
            case server, cluster
            case node(NodeRole)
        }

        let kind: Kind
        let name: String
        /// With the pool's own `source`, `sentinel` and `redis`.
        let settings: Settings
        let tls: TLSClientContext?
        let census: ServerCensus
        /// Whether it is no longer in the configuration.
        let isGone: Bool
        /// Of all its services, also those that no client of a loop has chosen: every loop must note writes to these keys.
        let caches: [CachedKeys]
        /// The pool that it is a node of.
        let parent: Int?
        /// Nil unless it stands for other pools.
        let routing: RoutingRules?
    }

    struct Service: Sendable {
        let name: String?
        /// Index into ``pools``.
        let pool: Int
        /// The credentials that clients of this service need; nil for those that apply to all services.
        let credentials: Credentials?
        let cache: CachedKeys?
    }

    /// The services that clients can choose by name at ports that have none of their own.
    struct NamedServices: Sendable {
        var all: [(name: String, service: Service)] = []
        /// By `Host` of HTTP, and by the server name of TLS over Redis's protocol. The numbers are indices into ``all``.
        var ofHTTP = ServiceNames([])
        var ofRESP = ServiceNames([])
    }

    /// By index. A pool keeps its index for the life of the process.
    let pools: [Pool]
    /// In the order of ``ListenerNames``.
    let services: [Service]
    let named: NamedServices
    let rates: RateTable
    /// Whether nobody is let in, because the documents of Kubernetes are unknown.
    let awaitsDocuments: Bool
}
