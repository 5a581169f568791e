/// The links of clients that have learned an id through CLIENT ID. Such a client keeps its link for as long as it is connected.
///
/// Clients may redirect their invalidations to these links only (CLIENT TRACKING … REDIRECT): any other link is shared, or
/// belongs to somebody else. Each loop has its own copy, and is notified of the other loops' ids.
public final class KnownLinkIDs {
    private var clients: [Int: ClientNumber] = [:]
    private var links: [ClientNumber: Int] = [:]

    public init() {}

    /// Returns the client that is meant by `id`: that of its link, or its own number.
    func client(_ id: Int) -> ClientNumber? { clients[id] ?? ClientNumber(id) }

    /// Returns the id at Redis of the link that is meant by `id`; nil if no client was told `id`.
    func link(_ id: Int) -> Int? { clients[id] != nil ? id : ClientNumber(id).flatMap { links[$0] } }

    public func insert(_ id: Int, of client: ClientNumber) { (clients[id], links[client]) = (client, id) }

    /// Notes that the link is gone. Another server may have given its id to another one.
    public func remove(_ id: Int, of client: ClientNumber) {
        if links[client] == id { links[client] = nil }
        if clients[id] == client { clients[id] = nil }
    }
}
