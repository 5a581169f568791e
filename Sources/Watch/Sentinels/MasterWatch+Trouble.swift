import Diagnosis
import Logs
import Sentinel
import Servers

/// Explains why there is no master, in the log and to clients.
extension MasterWatch {
    /// Returns what clients are told while the route is closed.
    func description(of refusal: HoldPolicy.Refusal) -> String {
        switch refusal {
        case .noMaster: ["no master found yet", candidateTrouble ?? sentinels.trouble(masterName: name)].compactMap(\.self).joined(separator: ": ")
        case .superseded: ["a new master is being confirmed", candidateTrouble].compactMap(\.self).joined(separator: ": ")
        case .noMajority: "no majority of sentinels answers"
        }
    }

    /// Updates what clients are told, after a change of what is wrong with the sentinels or the candidate.
    func troubleChanged() { if topology.master == nil { publishVerdict() } }

    /// Logs why a candidate is not adopted, but only if the reason is new: it is asked many times.
    ///
    /// - Parameter isAdopted: whether the candidate discloses nothing without a password, and is adopted anyway.
    func noteRefusal(_ claim: MasterClaim, _ failure: ServerFailure, isAdopted: Bool = false) {
        refusedCandidate = claim
        let refusal = "\(claim): \(failure) \(isAdopted)"
        guard refusal != lastRefusal, refusalLines.takes(now: context.loop.nowMilliseconds) else { return }
        lastRefusal = refusal
        if isAdopted {
            return context.log.warning("\(context.passwordAdvice)", metadata: ["master": "\(name)", "candidate": "\(claim)"])
        }
        guard let cause = ContactFault(failure, context.serverContact.unproven(topology.generation == 0, isAnnounced: true)) else {
            if topology.generation == 0, context.settings.redis.addressMap[claim.endpoint] != claim.endpoint {
                candidateTrouble = "\(context.tried(claim.endpoint)): \(failure)"
                troubleChanged()
            }
            return context.log.info("candidate not confirmed", metadata: ["master": "\(name)", "candidate": "\(claim)", "answer": "\(failure)"])
        }
        candidateTrouble = "\(context.tried(claim.endpoint)): \(cause)"
        context.log.warning(
            "candidate not confirmed", metadata: ["master": "\(name)", "candidate": "\(claim)", "error": "\(cause)", "words": "\(failure)"])
        troubleChanged()
    }

    /// Notes whether the sentinels could elect a leader, and logs when they no longer can.
    func noteFailoverObstacle() {
        let obstacle = sightings.failoverObstacle(since: context.loop.nowMilliseconds - context.settings.sentinel.silenceTimeoutMilliseconds)
        guard exchange(&topology.failoverObstacle, with: obstacle) == nil, let obstacle else { return }
        if refusalLines.takes(now: context.loop.nowMilliseconds) { context.log.warning("\(obstacle)", metadata: ["master": "\(name)"]) }
    }

    /// Logs that a sentinel names another master than the majority does.
    func noteContradiction(_ sentinel: SentinelID, _ claim: MasterClaim) {
        let address = sentinels.states(masterName: name).first { $0.id == sentinel }?.endpoint.description ?? sentinel.text
        let majority = topology.master.map { "\($0)" } ?? "none"
        context.log.warning(
            "a sentinel contradicts the majority",
            metadata: ["master": "\(name)", "sentinel": "\(address)", "names": "\(claim)", "majority": "\(majority)"])
    }
}
