import EventLoop
import HTTP1
import Logging
import Settings

/// Follows the documents in Kubernetes from which rules are made, on the control loop.
///
/// Each kind of object has a connection of its own. The Secrets that other documents name are followed one by one.
package final class KubernetesWatch {
    /// How long to wait for further changes before the rules are made anew, in milliseconds.
    private static let gatheringMilliseconds = 30

    private let log: Logger
    private let server: KubernetesServer
    private let statusWriter: DocumentStatusWriter
    private let changed: (FollowedObjects) -> Void
    private var connections: [FollowedResource: KubernetesConnection] = [:]
    private var gathering: LoopTimer?
    /// What was passed on last.
    private var told: FollowedObjects?

    /// - Parameter changed: called with all objects once they are known, and after each change.
    package init(
        _ loop: EventLoop, _ log: Logger, _ settings: Settings.Kubernetes, _ lookups: NameLookups, changed: @escaping (FollowedObjects) -> Void
    ) {
        (self.log, self.changed) = (log, changed)
        server = KubernetesServer(loop: loop, settings: settings, lookups: lookups)
        statusWriter = DocumentStatusWriter(server, log)
    }

    package func start() { for namespace in server.settings.namespaces { for resource in FollowedResource.all(in: namespace) { follow(resource) } } }

    package func stop() {
        gathering = nil
        statusWriter.close()
        for connection in exchange(&connections, with: [:]).values { connection.close() }
    }

    /// Writes into the documents' status what became of them.
    package func tell(_ verdicts: [DocumentVerdict]) { statusWriter.write(verdicts) }

    /// Why documents cannot be read, for people.
    package var troubles: [String] { Set(connections.values.compactMap(\.follower.trouble)).sorted() }

    /// Which documents may not be read, for people.
    package var refusals: [String] { connections.values.filter(\.follower.isForbidden).compactMap(\.follower.trouble).sorted() }

    private func follow(_ resource: FollowedResource) {
        let connection = KubernetesConnection(server, log, ResourceFollower(resource)) { [unowned self] in gather() }
        connections[resource] = connection
        connection.start()
    }

    /// Makes the rules anew in a moment.
    private func gather() {
        guard gathering == nil else { return }
        gathering = LoopTimer(server.loop, milliseconds: Self.gatheringMilliseconds) { [unowned self] in
            gathering = nil
            tell()
        }
    }

    private func tell() {
        // A Secret that may not be read is like one that is missing: it closes only the hosts that name it.
        var followed = FollowedObjects(connections.values.filter { !$0.follower.isForbidden }.flatMap { $0.follower.objects.values })
        if connections.contains(where: { $0.key.name == nil && $0.value.follower.isForbidden }) {
            guard var outdated = told, !outdated.isOutdated else { return }
            outdated.isOutdated = true
            told = outdated
            return changed(outdated)
        }
        let secrets = followed.secretNames
        for resource in secrets where connections[resource] == nil { follow(resource) }
        for resource in connections.keys where resource.name != nil && !secrets.contains(resource) {
            connections.removeValue(forKey: resource)?.close()
        }
        followed.isComplete = connections.values.allSatisfy { $0.follower.isKnown || $0.follower.isForbidden }
        guard followed.isComplete else { return }
        told = followed
        changed(followed)
    }
}

/// Follows one kind of object, on a connection of its own.
private final class KubernetesConnection {
    private let server: KubernetesServer
    private let log: Logger
    private let changed: () -> Void
    private(set) var follower: ResourceFollower
    private var exchange: KubernetesExchange?
    private var pause: LoopTimer?
    private var loggedTrouble: String?

    init(_ server: KubernetesServer, _ log: Logger, _ follower: ResourceFollower, changed: @escaping () -> Void) {
        (self.server, self.log, self.follower, self.changed) = (server, log, follower, changed)
        exchange = KubernetesExchange(server) { [unowned self] in happened($0) }
    }

    func close() {
        pause = nil
        exchange?.close()
    }

    func start() { exchange?.connect() }

    private var now: Int { server.loop.nowMilliseconds }
    private var jitter: Double { Double.random(in: 0...1) }

    private func ask() {
        let seconds = Int.random(in: 240...480)
        let target = follower.target(watchSeconds: seconds)
        // A watch ends by itself in that time, and a list sooner.
        let limit = follower.isWatching ? seconds * 1000 + KubernetesServer.timeoutMilliseconds : 3 * KubernetesServer.timeoutMilliseconds
        exchange?.send("GET", target, limitMilliseconds: limit)
    }

    private func happened(_ event: KubernetesExchange.Event) {
        switch event {
        case .opened: ask()
        case .received(.head(let status, let retryAfter)): follower.began(status: status, retryAfter: retryAfter, now: now)
        case .received(.body(let part)):
            if follower.received(part) { changed() }
            if follower.isExpired { exchange?.lose("an answer that cannot be used") }
        case .received(.end):
            let (isChanged, next) = follower.ended(jitter: jitter, now: now)
            if isChanged { changed() }
            goOn(next)
        case .lost(let reason): goOn(follower.lost(reason, jitter: jitter, now: now))
        }
    }

    private func goOn(_ next: ResourceFollower.Next) {
        if follower.trouble != loggedTrouble, let trouble = follower.trouble {
            log.warning("documents of Kubernetes cannot be read", metadata: ["kind": "\(follower.resource.kind)", "error": "\(trouble)"])
        }
        loggedTrouble = follower.trouble
        switch next {
        case .askNow: if exchange?.isOpen == true { ask() } else { start() }
        case .askLater(let milliseconds):
            exchange?.disconnect()
            pause = LoopTimer(server.loop, milliseconds: milliseconds) { [unowned self] in
                pause = nil
                start()
            }
        }
    }
}
