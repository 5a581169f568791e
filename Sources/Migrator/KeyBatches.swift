/// A key with the memory that it takes at its server.
typealias SizedKey = (key: Key, bytes: Int)

/// Divides keys into batches of bounded size, before any value is read.
enum KeyBatches {
    static func forDumps(_ keys: [SizedKey]) -> [[SizedKey]] { divide(keys, bytesMax: 2 << 20) }

    /// Elements take up to fifty times the memory here that they take at the server.
    static func forContents(_ keys: [SizedKey]) -> [[Key]] { divide(keys, bytesMax: 256 << 10).map { $0.map(\.key) } }

    private static func divide(_ keys: [SizedKey], bytesMax: Int) -> [[SizedKey]] {
        var batches: [[SizedKey]] = []
        var room = -1
        for key in keys {
            if key.bytes > room {
                batches.append([])
                room = bytesMax
            }
            batches[batches.count - 1].append(key)
            room -= key.bytes
        }
        return batches
    }
}
