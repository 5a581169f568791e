import Bytes

/// What became of a document in Kubernetes, to be written into its status as the condition `Accepted`.
///
/// Source: https://kubernetes.io/docs/reference/using-api/server-side-apply/
package struct DocumentVerdict: Sendable, Hashable {
    private static let plurals = ["RedisService": "redisservices", "RedisDestination": "redisdestinations"]
    private static let group = "redis.aeraki.io/v1alpha1"

    private let identity: KubernetesObject.Identity
    /// The version of the document's content that this is about.
    private let generation: String
    private let isAccepted: Bool
    private let message: String
    /// Whether the object says so already.
    package let isKnown: Bool

    /// Nil for objects without such a status.
    init?(_ object: KubernetesObject, problem: String?) {
        guard Self.plurals[object.identity.kind] != nil, object.fault == nil, Self.isPlain(object.identity.name),
            Self.isPlain(object.identity.namespace)
        else { return nil }
        identity = object.identity
        generation = object.root["metadata"]?["generation"]?.text.flatMap { Int($0) }.map(String.init) ?? "0"
        (isAccepted, message) = (problem == nil, QuotedText.singleLine(problem ?? "in force"))
        let known = object.root["status"]?["conditions"]?.items.first { $0["type"]?.text == "Accepted" }
        isKnown =
            known?["status"]?.text?.lowercased() == (isAccepted ? "true" : "false") && known?["message"]?.text == message
            && known?["observedGeneration"]?.text == generation
    }

    /// The names of Kubernetes, which may stand in a path as they are.
    private static func isPlain(_ name: String) -> Bool {
        !name.isEmpty
            && name.utf8.allSatisfy { ASCII.isDigit($0) || (0x61...0x7A).contains($0) || $0 == UInt8(ascii: "-") || $0 == UInt8(ascii: ".") }
    }

    /// The target of the request that applies ``body(time:)``.
    package var target: String {
        "/apis/\(Self.group)/namespaces/\(identity.namespace)/\(Self.plurals[identity.kind] ?? "")/\(identity.name)/status?fieldManager=mastergate&force=true"
    }

    /// Returns the part of the object that we own, for a server-side apply: JSON, which is YAML as well.
    ///
    /// - Parameter time: the present, as in `2026-12-23T22:00:00Z`.
    package func body(time: String) -> String {
        // Without control characters, JSON and YAML quote alike.
        let message = QuotedText.yaml(message)
        let condition = """
            {"type": "Accepted", "status": "\(isAccepted ? "True" : "False")", "reason": "\(isAccepted ? "InForce" : "Refused")", \
            "message": \(message), "observedGeneration": \(generation), "lastTransitionTime": "\(time)"}
            """
        return """
            {"apiVersion": "\(Self.group)", "kind": "\(identity.kind)", \
            "metadata": {"name": "\(identity.name)", "namespace": "\(identity.namespace)"}, "status": {"conditions": [\(condition)]}}
            """
    }
}
