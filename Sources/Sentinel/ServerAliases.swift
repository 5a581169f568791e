import Bytes

/// Finds the servers that sentinels list under different addresses or names, by their run ids. Pure.
///
/// Each server then has one spelling, so that the votes for it add up. A liar can name any run id. So a spelling gives way only to one that is
/// trusted already, and never if a majority uses it.
package struct ServerAliases: Sendable {
    private var runIDs: [SentinelID: [Endpoint: String]] = [:]
    private var aliases: [Endpoint: Endpoint] = [:]

    package init() {}

    package subscript(endpoint: Endpoint) -> Endpoint { aliases[endpoint] ?? endpoint }

    package subscript(claim: MasterClaim) -> MasterClaim { MasterClaim(self[claim.endpoint], epoch: claim.epoch) }

    package mutating func keep(_ sentinels: Set<SentinelID>) { runIDs = runIDs.filter { sentinels.contains($0.key) } }

    /// Records `report`, and returns it with one spelling for each server.
    ///
    /// - Parameter mayReplace: whether the second spelling of a server may stand for the first.
    package mutating func unify(_ report: SentinelReport, by sentinel: SentinelID, majority: Int, mayReplace: (Endpoint, Endpoint) -> Bool)
        -> SentinelReport
    {
        runIDs[sentinel] = report.runIDs
        aliases = [:]
        for entries in Dictionary(grouping: runIDs.values.joined(), by: \.value).values {
            let spellings = entries.map(\.key)
            for spelling in Set(spellings) where spellings.count(where: { $0 == spelling }) < majority {
                aliases[spelling] = spellings.first { $0 != spelling && mayReplace(spelling, $0) }
            }
        }
        guard !aliases.isEmpty else { return report }
        var unified = report
        unified.claim = report.claim.map { self[$0] }
        unified.monitored = report.monitored.map { self[$0] }
        var seen = Set([unified.monitored])
        unified.replicas = report.replicas.compactMap { replica in
            var replica = replica
            replica.endpoint = self[replica.endpoint]
            return seen.insert(replica.endpoint).inserted ? replica : nil
        }
        return unified
    }
}
