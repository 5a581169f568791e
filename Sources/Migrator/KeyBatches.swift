import Migration

/// Divides keys into batches of bounded size, before any value is read.
struct KeyBatches {
    private static let batchBytes = 2 << 20
    /// The longest argument that a server takes by default.
    private static let keyBytesMax = 512 << 20

    /// The memory that each key takes at the source.
    let sizes: [(key: Key, bytes: Int)]
    private(set) var batches: [[Key]] = []

    init(_ keys: [Key], in database: Int, _ source: Source) throws {
        sizes = zip(keys, try source.ask(KeyCommand("MEMORY", "USAGE"), about: keys, in: database)).map { ($0, $1.wholeNumber ?? 0) }
        var room = -1
        for (key, bytes) in sizes {
            guard bytes <= Self.keyBytesMax else {
                throw Obstacle("the key \(Obstacle.name(key, in: database)) has more than 512 MB; split it, or use native replication")
            }
            if bytes > room {
                batches.append([])
                room = Self.batchBytes
            }
            batches[batches.count - 1].append(key)
            room -= bytes
        }
    }
}
