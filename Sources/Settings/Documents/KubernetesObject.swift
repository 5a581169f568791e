/// One object of a Kubernetes manifest.
package struct KubernetesObject: Sendable {
    /// Names an object among all of a cluster.
    package struct Identity: Hashable, Sendable {
        let kind: String
        let namespace: String
        let name: String
    }

    let identity: Identity
    let file: String
    let root: YAMLNode
    /// Why nothing in it can be used; nil if something may be.
    var fault: DocumentFault?
    private static let kinds = ["RedisService", "RedisDestination", "Secret", "Service", "EndpointSlice"]
    private static let group = "redis.aeraki.io/"

    /// Nil if it is of another kind than rules are made of. One that seems to be misspelt has a ``fault``, because it may ask for a password.
    ///
    /// - Parameter kind: nil for the one that the object names itself. Those in a list do not.
    init?(_ root: YAMLNode, file: String, kind given: String? = nil) {
        let (kind, metadata) = (given ?? root["kind"]?.text ?? "", root["metadata"])
        guard root.isMapping, !Self.isForeign(kind: kind, apiVersion: root["apiVersion"]?.text, hasSpec: root["spec"] != nil) else { return nil }
        let name = metadata?["name"]?.text ?? ""
        var fault = name.isEmpty ? DocumentFault(place: metadata?.place ?? root.place, field: "metadata.name", message: "is missing") : nil
        var known = kind
        if !Self.kinds.contains(kind) {
            known = NearestName.find(kind, among: Self.kinds) ?? Self.kinds[0]
            fault = DocumentFault(
                place: root["kind"]?.place ?? root.place, field: "kind",
                message: "expected one of \(Self.kinds.joined(separator: ", ")), found \(kind.isEmpty ? "nothing" : QuotedText.message(kind))")
        }
        identity = Identity(kind: known, namespace: Self.namespace(of: root) ?? "default", name: name)
        (self.root, self.file, self.fault) = (root, file, fault)
    }

    static func isForeign(kind: String, apiVersion: String?, hasSpec: Bool) -> Bool {
        guard kinds.contains(kind) else { return apiVersion.map { !$0.hasPrefix(group) } ?? !hasSpec }
        // Knative and others have a Service of their own.
        return kind == "Service" && apiVersion?.contains("/") == true
    }

    private static func namespace(of root: YAMLNode) -> String? { root["metadata"]?["namespace"]?.text.flatMap { $0.isEmpty ? nil : $0 } }

    /// Whether it names its namespace. In a file, that may be left to `kubectl -n`.
    var namesNamespace: Bool { Self.namespace(of: root) != nil }

    /// Whether it is one of Aeraki's, and not one that they refer to.
    var isRule: Bool { identity.kind.hasPrefix("Redis") }

    /// The `auth` in it, even if it cannot be used.
    var authentication: YAMLNode? {
        let path = identity.kind == "RedisService" ? ["settings"] : ["trafficPolicy", "connectionPool", "redis"]
        return isRule ? DocumentMessage.value(at: ["spec"] + path + ["auth"], in: root) : nil
    }

    /// The Secret that it names, even if it cannot be used.
    var secret: Identity? {
        let name = authentication.flatMap { DocumentMessage.value(at: ["secret", "name"], in: $0)?.text }
        return name.map { Identity(kind: "Secret", namespace: identity.namespace, name: $0) }
    }

    /// Returns the error of one of its fields, as people find it: file, line, field.
    func error(_ fault: DocumentFault) -> SettingsError { SettingsError(fault.place.inFile(file), key: key(of: fault), fault.message) }

    func warning(_ fault: DocumentFault) -> SettingsError { .warning(fault.place.inFile(file), key: key(of: fault), fault.message) }

    private func key(of fault: DocumentFault) -> String { "\(identity.kind) \(identity.name): \(fault.field)" }
}

/// What is wrong with a field of an object.
struct DocumentFault: Error, Sendable {
    let place: YAMLPlace
    /// The path of the field, such as `spec.host`.
    let field: String
    let message: String
}
