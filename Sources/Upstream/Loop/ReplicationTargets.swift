import Bytes
import EventLoop
import Settings

/// Tells whether the address in a client's REPLICAOF leads to the master that would run it, directly or through Mastergate.
package final class ReplicationTargets {
    private static let memoryMilliseconds: Int = 5000
    private static let rememberedMax: Int = 256
    /// What a server calls its own machine.
    private static let localHosts: [IPAddress?] = ["127.0.0.1", "::1", "0.0.0.0", "::"].map { IPAddress($0) }

    private unowned let context: LoopContext
    /// The addresses are nil until the lookup has ended.
    private var names: [Endpoint: (addresses: [SocketAddress]?, at: Int)] = [:]
    private lazy var lookups: NameLookups = NameLookups(
        context.loop, post: { [post = context.post] work in post { work($0.replicationTargets.lookups) } }, nameFailed: { _, _ in })

    init(_ context: LoopContext) { self.context = context }

    /// Returns nil while a name is being resolved. All clients try again afterwards.
    package func leadsToMaster(_ target: Endpoint, of pool: UpstreamPool) -> Bool? {
        let master: SocketAddress? = pool.server.route?.address
        let announced: Endpoint? = pool.server.topology.master?.endpoint
        guard target != announced else { return true }
        let listen: Settings.Listen = context.settings.listen
        let ownPorts: [Endpoint] = (listen.effectiveAddresses + listen.effectiveTLSAddresses).filter { serves(pool, at: $0) }.map(\.endpoint)
        let hasPortOfMaster: Bool = target.port == master?.port || target.port == announced?.port
        guard hasPortOfMaster || ownPorts.contains(where: { $0.port == target.port }) else { return false }
        let listeners: [SocketAddress] = ownPorts.flatMap { SocketAddress.bindings(of: $0) }
        return addresses(of: target)?.contains { address in
            // A master on loopback may have neighbours at other addresses there.
            let isLocal: Bool = Self.localHosts.contains(address.ip) || Self.isLoopback(address) && !Self.isLoopback(master)
            let isMaster: Bool = address == master || address.endpoint == announced || hasPortOfMaster && isLocal
            return isMaster || listeners.contains(where: address.leads)
        }
    }

    private static func isLoopback(_ address: SocketAddress?) -> Bool { address?.ip?.isLoopback ?? false }

    private func serves(_ pool: UpstreamPool, at address: ListenAddress) -> Bool {
        let settings: Settings = context.settings
        guard let service = settings.service(named: address.masterName) else { return false }
        return settings.pools[settings.services[service].pool].name == pool.topology.masterName
    }

    private func addresses(of target: Endpoint) -> [SocketAddress]? {
        if let ip = target.address { return [SocketAddress(ip, port: target.port)] }
        let now: Int = context.loop.nowMilliseconds
        names = names.filter { $0.value.addresses == nil || now - $0.value.at < Self.memoryMilliseconds }
        if let known = names[target] { return known.addresses }
        if names.count >= Self.rememberedMax {
            names.removeAll()
        }
        names[target] = (nil, now)
        lookups.resolve(target, isUrgent: false, timeoutMilliseconds: context.settings.sentinel.resolveTimeoutMilliseconds) { [unowned self] result in
            names[target] = ((try? result.get()) ?? [], context.loop.nowMilliseconds)
            for slot in 0..<context.clients.slotCount {
                (context.clients[slot: slot] as? any MasterWaiter)?.masterMayBeReachable()
            }
        }
        return nil
    }
}
