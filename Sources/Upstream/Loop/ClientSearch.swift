import Forwarding

/// The search for a client that another one has named by its number.
public struct ClientSearch: Sendable {
    /// The id of the client's own link at Redis, if it has one.
    public struct Found: Sendable { public let linkID: Int? }

    public enum State: Sendable {
        case underWay
        case ended(Found?)
    }

    public let number: ClientNumber
    public internal(set) var state = State.underWay
}

extension LoopContext {
    /// Returns what the loop of the client with `number` has found of it, which is valid only now. Returns nil while it is being asked; `asker`
    /// is notified. Both must use the same master.
    public func search(for number: ClientNumber, by asker: RequestLedger.Owner, pool: Int) -> ClientSearch.Found?? {
        // A search for another client may be left over from a refused request.
        if searches[asker]?.number != number { find(number, for: asker, pool: pool) }
        guard case .ended(let found)? = searches[asker]?.state else { return nil }
        searches[asker] = nil
        return .some(found)
    }

    private func find(_ number: ClientNumber, for asker: RequestLedger.Owner, pool: Int) {
        searches[asker] = ClientSearch(number: number)
        let isAsked = tell(number.loop) { [index] other in
            let found = other.client(number, pool: pool).map { ClientSearch.Found(linkID: $0.disclosedLinkID()) }
            _ = other.tell(index) { $0.searchEnded(number, asker, found) }
        }
        if !isAsked { post { $0.searchEnded(number, asker, nil) } }
    }

    /// Disconnects the client with `number`, on any loop.
    func kill(_ number: ClientNumber, pool: Int) {
        if let client = client(number, pool: pool) { return client.kill(.killed) }
        tell(number, pool: pool) { $0.kill(.killed) }
    }

    func client(_ number: ClientNumber, pool: Int) -> (any FrontConnection)? {
        guard number.loop == index, let client = clients[number], client.front == .resp, client.pool.index == pool else { return nil }
        return client
    }

    private func searchEnded(_ number: ClientNumber, _ asker: RequestLedger.Owner, _ found: ClientSearch.Found?) {
        guard let connection = clients[asker] else {
            searches[asker] = nil
            return
        }
        guard searches[asker]?.number == number else { return }
        searches[asker]?.state = .ended(found)
        connection.searchEnded()
    }
}
