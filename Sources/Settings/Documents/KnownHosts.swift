/// The hosts that documents speak of, and the namespaces that they belong to.
struct KnownHosts {
    let addresses: ServiceAddresses
    /// The hosts with addresses.
    let all: Set<String>
    /// The hosts with addresses that are Redis, by their short names.
    private var redisByShortName: [String: [String]] = [:]
    private var namespaces: Set<String>

    init(_ objects: [KubernetesObject], _ addresses: ServiceAddresses) {
        (self.addresses, all) = (addresses, addresses.hosts)
        namespaces = Set(objects.map(\.identity.namespace)).union(all.compactMap(HostName.namespace))
        for host in addresses.redisHosts { for name in HostName.short(host) { redisByShortName[name, default: []].append(host) } }
    }

    /// Returns the full name of a host in `object`.
    func full(_ host: String, in object: KubernetesObject) -> String {
        let name = HostName.full(host, namespace: object.identity.namespace)
        // `cache.shop` can be a host of its own, or that service of the namespace `shop`.
        let service = HostName.full(name + ".svc", namespace: "")
        return all.contains(name) || !all.contains(service) ? name : service
    }

    /// Returns the namespace of `host` if it is another than the one that `object` names. The object has no say about such a host.
    func foreignNamespace(of host: String, in object: KubernetesObject) -> String? {
        let name = full(host, in: object)
        let labels = name.split(separator: ".").map(String.init)
        let isShort = labels.count == 2 && !all.contains(name) && namespaces.contains(labels[1])
        let namespace = HostName.namespace(of: name) ?? (isShort ? labels[1] : nil)
        return object.namesNamespace && namespace != object.identity.namespace ? namespace : nil
    }

    /// Returns whether `name` is the short name of a Redis in another namespace, and of none of `hosts`.
    func isOfOthers(_ name: String, than hosts: [String], of object: KubernetesObject) -> Bool {
        guard let owners = redisByShortName[name], !hosts.contains(where: { all.contains($0) && HostName.short($0).contains(name) }) else {
            return false
        }
        return object.namesNamespace && owners.contains { HostName.namespace(of: $0).map { $0 != object.identity.namespace } == true }
    }
}
