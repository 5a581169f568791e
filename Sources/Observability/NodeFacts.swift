/// What a Redis server says of itself. A figure is nil if it does not tell.
package struct NodeFacts: Sendable, Equatable {
    package var pool: String
    package var address: String
    /// The address of its master; nil if it is one.
    package var master: String?
    /// What is wrong with it; nil if nothing is.
    package var problem: String?
    package var commandsPerSecond: Int?
    package var clients: Int?
    package var memoryBytes: Int?
    package var memoryBytesMax: Int?
    /// Its place in the stream of replication, and how far that is behind its master's.
    package var offset: Int?
    package var lagBytes: Int?
    /// Whether it has answered SLOWLOG.
    package var tellsSlowLog = false
    package var isAnswering = false

    package init(pool: String, address: String, master: String?) { (self.pool, self.address, self.master) = (pool, address, master) }
}
