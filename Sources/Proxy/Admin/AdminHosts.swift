import Bytes
import Gateway

/// Checks the host names in requests to the admin port, against DNS rebinding: only names that an attacker's DNS cannot point to this
/// machine are allowed.
enum AdminHosts {
    /// Returns whether `host`, the value of a Host field, is an address, this machine, a service of the cluster, or a configured name.
    ///
    /// - Parameter isBrowser: whether a browser sent the request. Then names without a dot are refused, because many networks let any
    ///   machine choose its own.
    static func allows(_ host: String, isBrowser: Bool, configured: [String]) -> Bool {
        guard let endpoint = Endpoint(host, defaultPort: 80) else { return false }
        // Prometheus uses names without a dot in container networks.
        if endpoint.address != nil || Gateway.HostName.isPrivate(Array(host.utf8).span, allowsOneLabel: !isBrowser) { return true }
        return Gateway.HostName.isNamed(Array(host.utf8).span, among: configured.map { Array($0.utf8) })
    }
}
