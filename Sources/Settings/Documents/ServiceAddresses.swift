import Bytes

/// Finds the addresses behind the host names of documents: as given by `resolve`, by EndpointSlices, or left to DNS.
struct ServiceAddresses {
    /// One `host:port:address[:port]`, as curl has it.
    private struct Resolution {
        let host: String
        let port: UInt16
        let address: Endpoint
    }

    private struct Port {
        let name: String
        let number: UInt16
    }

    /// The ports of each Service, and what its EndpointSlices hold, by the service's host name.
    private var ports: [String: [Port]] = [:]
    private var slices: [String: [(ports: [Port], addresses: [String])]] = [:]
    private var resolutions: [String: [Resolution]] = [:]

    /// - Parameter resolve: the values of the setting. Errors are added for those that cannot be read.
    init(_ objects: [KubernetesObject], resolve: [String], _ errors: inout [SettingsError]) {
        for text in resolve {
            if let resolution = Self.resolution(text) {
                resolutions[resolution.host, default: []].append(resolution)
            } else {
                errors.append(SettingsError(.flag("--resolve"), key: "resolve", "expected host:port:address:port, found \(QuotedText.message(text))"))
            }
        }
        for object in objects {
            let (identity, root) = (object.identity, object.root)
            switch identity.kind {
            case "Service":
                guard let host = Self.host(identity.name, of: object) else { continue }
                ports[host] = Self.ports(root["spec"]?["ports"])
            case "EndpointSlice":
                guard let name = root["metadata"]?["labels"]?["kubernetes.io/service-name"]?.text, let host = Self.host(name, of: object) else {
                    continue
                }
                // Without the condition, an endpoint is ready.
                let ready = (root["endpoints"]?.items ?? []).filter { $0["conditions"]?["ready"]?.text.flatMap(InputText.boolean) != false }
                slices[host, default: []].append(
                    (Self.ports(root["ports"]), ready.flatMap { $0["addresses"].map(DocumentMessage.names) ?? [] }))
            default: break
            }
        }
    }

    /// Returns the host of the service `name`; nil if that is written as one of another namespace.
    private static func host(_ name: String, of object: KubernetesObject) -> String? {
        let host = HostName.full(name, namespace: object.identity.namespace)
        let namespace = HostName.namespace(of: host) ?? (host.count { $0 == "." } == 1 ? host.split(separator: ".").last.map(String.init) : nil)
        return !object.namesNamespace || namespace == nil || namespace == object.identity.namespace ? host : nil
    }

    private static func ports(_ node: YAMLNode?) -> [Port] {
        (node?.items ?? []).compactMap { item in item["port"]?.text.flatMap { UInt16($0) }.map { Port(name: item["name"]?.text ?? "", number: $0) } }
    }

    private static func resolution(_ text: String) -> Resolution? {
        let parts = text.split(separator: ":", maxSplits: 2).map(String.init)
        guard parts.count == 3, !parts[0].isEmpty, let port = UInt16(parts[1]), port > 0, let address = Endpoint(parts[2], defaultPort: port),
            address.address != nil
        else { return nil }
        return Resolution(host: parts[0].lowercased(), port: port, address: address)
    }

    /// The host names that something is known about.
    var hosts: Set<String> { Set(ports.keys).union(slices.keys).union(resolutions.keys) }

    /// The hosts that are Redis without a document that says so: the services with a port whose name begins with `tcp-redis`, and those
    /// given by `resolve`. What else runs in a namespace is not connected to.
    var redisHosts: Set<String> {
        Set(ports.filter { $0.value.contains { $0.name.hasPrefix("tcp-redis") } }.keys).union(resolutions.keys)
    }

    /// Returns the servers behind `host`. If it has no address, its name is left to DNS.
    ///
    /// - Parameter port: nil for the only port of the service, or 6379.
    func servers(of host: String, port: UInt16?) -> [Endpoint] {
        let known = ports[host] ?? []
        let service = port.map { number in known.first { $0.number == number } } ?? known.first { $0.name.hasPrefix("tcp-redis") } ?? known.first
        let number = port ?? service?.number ?? resolutions[host]?.first?.port ?? 6379
        let resolved = resolutions[host, default: []].filter { $0.port == number }.map(\.address)
        guard resolved.isEmpty else { return resolved }
        let endpoints = (slices[host] ?? []).flatMap { slice -> [Endpoint] in
            // The port of an endpoint may have another number, but the same name.
            guard let target = slice.ports.first(where: { $0.name == service?.name }) ?? (slice.ports.count == 1 ? slice.ports.first : nil) else {
                return []
            }
            return slice.addresses.map { Endpoint(host: $0, port: target.number) }
        }
        return endpoints.isEmpty ? [Endpoint(host: host, port: number)] : endpoints
    }
}

/// Host names of Kubernetes services.
enum HostName {
    private static let domain = ".svc.cluster.local"

    /// Returns the full name of a host, in lower case, as seen from `namespace`. A name that is none of a service stays as it is.
    static func full(_ given: String, namespace: String) -> String {
        let host: String = DomainName.canonical(given)
        if host.hasSuffix(".svc") { return host + ".cluster.local" }
        return host.contains(".") ? host : "\(host).\(namespace)\(domain)"
    }

    static func isValid(_ host: String) -> Bool { host.split(separator: ".").allSatisfy { MasterName.isValid(String($0)) } || IPAddress(host) != nil }

    /// Returns the namespace in the full name of a service, or of one of its pods; nil for any other host.
    static func namespace(of host: String) -> String? {
        host.hasSuffix(domain) ? host.dropLast(domain.count).split(separator: ".").dropFirst().last.map(String.init) : nil
    }

    /// Returns `hosts` in the order in which they get short names that several could have: those of the namespace `default` come first, so
    /// that a new service elsewhere takes none away.
    static func ordered(_ hosts: Set<String>) -> [String] {
        hosts.map { ($0.hasSuffix(".default" + domain) ? 0 : 1, $0) }.sorted(by: <).map(\.1)
    }

    /// Returns the shorter names by which a service can be meant: `cache` and `cache.shop` for `cache.shop.svc.cluster.local`.
    static func short(_ host: String) -> [String] {
        guard host.hasSuffix(domain) else { return host.split(separator: ".").first.map { [String($0)] } ?? [] }
        let name = host.dropLast(domain.count)
        return [name.split(separator: ".").first.map(String.init) ?? "", String(name)]
    }
}
