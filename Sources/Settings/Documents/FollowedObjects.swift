/// The objects that Kubernetes has told of.
package struct FollowedObjects: Sendable {
    let objects: [KubernetesObject]
    /// Whether all that is asked for is known. Before that, nobody is let in, because a document may ask for a password.
    package var isComplete = false
    /// Whether the right to read them was lost since. Their routes stay, but nobody is let in.
    package var isOutdated = false

    package init(_ objects: some Sequence<KubernetesObject> = []) {
        self.objects = objects.sorted { ($0.identity.namespace, $0.identity.name) < ($1.identity.namespace, $1.identity.name) }
    }

    /// The Secrets that other documents name.
    package var secretNames: Set<FollowedResource> { Set(objects.compactMap(\.secret).map { .secret($0.name, in: $0.namespace) }) }
}
