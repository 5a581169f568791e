import Bytes
import RESP

/// The source's replicas. The fence does not reach them, so they go on answering reads with the old data.
enum OldReplicas {
    private static let serversMax = 64

    /// Returns those that answer, or cannot be asked from here; replicas of replicas too.
    static func answering(beside source: Source) -> [Endpoint] {
        var candidates = source.replicas + ((try? replicas(of: source.link)) ?? []) + ((try? source.sentinels?.replicas()) ?? [])
        var asked: Set<Endpoint> = []
        var processes: Set = [source.processID]
        var answering: [Endpoint] = []
        while !candidates.isEmpty, asked.count < serversMax {
            let endpoint = candidates.removeFirst()
            guard asked.insert(endpoint).inserted else { continue }
            do {
                let link = try source.connector.impatient.server(endpoint)
                guard try processes.insert(link.processID()).inserted else { continue }
                candidates += try replicas(of: link)
                if try link.attempt(["DBSIZE"]).errorCode != .masterDown { answering.append(endpoint) }
            } catch {
                answering.append(endpoint)
            }
        }
        return answering
    }

    private static func replicas(of link: ServerLink) throws -> [Endpoint] {
        try link.information("replication").attachedReplicas.compactMap(\.endpoint)
    }
}
