import EventLoop
import Routing

/// Where a worker's links lead: the confirmed master of one generation, with its name resolved.
public struct MasterRoute: Sendable, Equatable {
    /// Increases with every route that is opened or closed. Links of an older generation are cut.
    public let generation: UInt64
    let address: SocketAddress
    let server: RecentWrites.Server
    /// The master's host as named by the sentinels, which its certificate must carry.
    let serverName: String
    /// Changes when a reload leads the pool to other servers. What clients were told by the old ones must not reach anybody then.
    let serversID: Int

    public init(generation: UInt64, address: SocketAddress, serverName: String, serversID: Int) {
        self.generation = generation
        self.address = address
        server = RecentWrites.Server(address: address.description)
        self.serverName = serverName
        self.serversID = serversID
    }
}
