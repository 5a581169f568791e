import Access
import Settings
import Upstream

/// The archives of all masters and users, on the first loop. The other loops only know how to reach them.
package final class ChannelArchives {
    /// Runs a closure with the archives of the first loop, from any thread.
    package typealias Post = @Sendable (_ message: @escaping @Sendable (ChannelArchives) -> Void) -> Void

    private struct Key: Hashable {
        let pool: Int
        let identity: Int
    }

    package var onFirstLoop: Post?
    private unowned let http: HTTPLoopState
    private var archives: [Key: ChannelArchive] = [:]
    /// The archive of each client.
    private var places: [ArchiveListener.Key: ChannelArchive] = [:]

    init(_ http: HTTPLoopState) { self.http = http }

    /// Adds a client that subscribes as `user`. It is notified if that is not possible.
    func add(_ listener: ArchiveListener, pool index: Int, as user: RedisUser?) {
        let context = http.context
        guard let pool = context.pools.indices.contains(index) ? context.pools[index] : nil else {
            return listener.post { ($0.clients[listener.key.owner] as? HTTPConnection)?.stream?.subscriptionsLost() }
        }
        let identity = user.map { pool.users.identity(user: $0.name, password: $0.password.revealedBytes, isConfigured: true) } ?? 0
        let key = Key(pool: index, identity: identity)
        let archive = archives[key] ?? ChannelArchive(pool, http, identity: identity, context.settings.http.gateway)
        archives[key] = archive
        places[listener.key] = archive
        archive.add(listener)
    }

    func remove(_ key: ArchiveListener.Key) { places.removeValue(forKey: key)?.remove(key) }
}
