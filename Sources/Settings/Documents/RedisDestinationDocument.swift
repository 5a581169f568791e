import Bytes

/// A RedisDestination of Aeraki: how the servers behind a host are reached.
///
/// Source: the custom resource definition `redisdestinations.redis.aeraki.io`.
struct RedisDestinationDocument {
    /// Only the first has an effect here.
    private static let tcpFields = ["connectTimeout", "maxConnections", "tcpKeepalive", "maxConnectionDuration", "idleTimeout"]

    let host: String
    /// Whether the servers are a Redis Cluster.
    let isCluster: Bool
    let credentials: DocumentCredentials?
    /// Other hosts that name the nodes of the cluster, as `host` or `host:port`.
    let discoveryEndpoints: [String]
    let connectTimeoutMilliseconds: Int?

    init(_ object: KubernetesObject, _ warnings: DocumentMessage.Warnings) throws(DocumentFault) {
        let spec = try DocumentMessage.spec(of: object, ["host", "trafficPolicy"], warnings)
        host = try spec.requiredHost()
        let connections = try spec.message("trafficPolicy", ["connectionPool"])?.message("connectionPool", ["tcp", "redis"])
        let redis = try connections?.message("redis", ["mode", "auth", "discoveryEndpoints"])
        isCluster = try redis?.choice("mode", ["PROXY": false, "CLUSTER": true]) ?? false
        credentials = try DocumentCredentials(in: redis)
        discoveryEndpoints = try redis?.names("discoveryEndpoints") ?? []
        if let redis, let wrong = discoveryEndpoints.first(where: { Endpoint($0, defaultPort: 1) == nil }) {
            throw redis.fault("discoveryEndpoints", "expected host or host:port, found \(QuotedText.message(wrong))")
        }
        connectTimeoutMilliseconds = try connections?.message("tcp", Self.tcpFields)?.duration("connectTimeout")
    }
}
