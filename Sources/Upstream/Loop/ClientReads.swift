import Forwarding
import Routing

/// What each client of a loop has read and written, where replicas answer reads.
public struct ClientReads {
    /// By the client's slot in the loop's table.
    private var histories: [(generation: UInt32, history: ReadHistory)?] = []

    /// Parts of one connection, such as the streams of HTTP/2, are given its history.
    public subscript(client: RequestLedger.Owner) -> ReadHistory {
        mutating get {
            if Int(client.slot) < histories.count, let known = histories[Int(client.slot)], known.generation == client.generation {
                return known.history
            }
            self[client] = ReadHistory()
            return self[client]
        }
        set {
            while histories.count <= Int(client.slot) { histories.append(nil) }
            histories[Int(client.slot)] = (client.generation, newValue)
        }
    }
}
