import Bytes
import EventLoop

/// The ways in which `sentinel.addresses` can lead to the sentinels of a ``World``.
enum Seeding: CaseIterable {
    case names, addresses, nameOfAll
    /// Each name has an IPv6 address too, at which the sentinel listens, or nobody does, or no machine is.
    case twoAddresses, refusingFirstAddress, silentFirstAddress
    case service
    /// The Service also leads to a sentinel that knows no other, and names the stranger.
    case serviceWithLoneSentinel

    func apply(to world: World) {
        switch self {
        case .names: break
        case .addresses: world.flags["sentinel"] = world.sentinels.map { "\($0.endpoint)" }.joined(separator: ",")
        case .nameOfAll:
            world.flags["sentinel"] = "seed:26379"
            for sentinel in world.sentinels { sentinel.host.names.append("seed") }
        case .twoAddresses, .refusingFirstAddress, .silentFirstAddress:
            for sentinel in world.sentinels { addSecondAddress(to: sentinel.host, in: world) }
        case .service: Self.addService(before: world.sentinels, in: world)
        case .serviceWithLoneSentinel:
            let lone = world.startSentinel(on: world.addHost("lone", "10.9.9.8"), of: world.stranger.endpoint, installation: 2)
            Self.addService(before: world.sentinels + [lone, lone], in: world)
        }
    }

    func addSecondAddress(to host: ModelHost, in world: World) {
        let other = ModelHost("unbound", addresses: ["fd00::\(host.addresses[0])"])
        if self == .twoAddresses { host.addresses += other.addresses } else { world.network.firstAddresses[host.label] = other.addresses }
        if self == .refusingFirstAddress { world.network.hosts.append(other) }
    }

    static func addService(before sentinels: [ModelSentinel], in world: World) {
        world.flags["sentinel"] = "service:26379"
        world.network.services[SocketAddress(world.addHost("service", "10.96.0.1").addresses[0], port: 26379)] = sentinels
    }
}
