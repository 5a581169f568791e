import Bytes
import Sentinel
import TestSupport

/// A proxy watching a ``SentinelWorld``: queries, events and ticks as in MasterWatch and SentinelWatcher. Every action of the real
/// agreement and the real hold policy is judged.
struct WatchSimulation: ~Copyable {
    enum Event {
        // These concern the proxy, which must be running to handle them.
        case tick
        case poll(Int)
        case answer(Int, MasterClaim?, replicas: [Endpoint], askedAt: Int)
        case connectionFailed(Int)
        case knownChanged
        /// A sentinel has a new master.
        case notice(Int)
        /// A sentinel announces a promotion, or aborts it.
        case announcement(Int, isAbort: Bool)
        /// A server's hello channel names a master.
        case serverHello(MasterClaim)
        case roleAnswer(MasterClaim, probe: Int, isMaster: Bool)
        case masterQuestion
        /// The answer to a question for the adopted master's role; nil if there was none.
        case masterAnswer(question: Int, askedAt: Int, isMaster: Bool?)
        /// The master gave a reply that only an unusable master gives.
        case doubt
        case pause(Bool)
        /// An operator asks for a failover, and no sentinel ever answers that.
        case handover
        // These do not.
        case question(Int, askedAt: Int)
        case roleQuestion(MasterClaim, probe: Int)
        case gossip(Int)
        case hello(from: Int, to: Int)
        case promoted(node: Int, epoch: UInt64, leader: Int, era: Int)
        case leaderKnows(MasterClaim, leader: Int, era: Int)
        case demoted(node: Int, era: Int)
        /// Liars announce promotions, and someone publishes forged hellos.
        case lying
        case fault
        case healed
    }

    struct Line {
        var isAsking = false
        var isAskingAgainDue = false
        var last: (claim: MasterClaim?, at: Int, askedAt: Int)?
    }

    static let healsAt = 9_000
    static let convergesWithin = 5_000
    /// A lower epoch must be reported for three seconds, by sentinels that may learn of it up to two seconds late.
    static let convergesToLowerWithin = 10_000
    /// A longer pause of the process counts as a sleep.
    static let sleepLimit = 400

    var random: SeededGenerator
    var queue = EventQueue<Event>()
    var now = 0
    var world: SentinelWorld
    var agreement: MasterAgreement
    var policy: HoldPolicy
    var holds: HoldJudge
    var lines: [Line]
    let ids: [SentinelID]
    /// Nil if the master is used without a majority of the sentinels.
    let leaseMilliseconds: Int?
    /// The sentinel that nobody currently mentions to the proxy.
    var unknown: Int?
    /// The same, as the agreement knows it by now.
    private var knownUnknown: Int?
    /// The ROLE queries to candidates that are in flight.
    private var probes: [MasterClaim: Int] = [:]
    private var lastProbe = 0
    private var confirmed: MasterClaim?
    /// The question for the adopted master's role that is in flight.
    private var masterQuestion: Int?
    private var lastMasterQuestion = 0
    private var masterSilentSince: Int?
    /// Whether the adopted master last reported another role.
    private var hasMasterDenied = false
    /// The time and epoch of every answer received.
    private var told: [(at: Int, epoch: UInt64)] = []
    private var helloClaims: Set<MasterClaim> = []
    private var hasQuorum: Bool?
    /// When the process was suspended, and until when.
    var sleep: (from: Int, until: Int)?
    var lossPercent: Int
    /// Whether someone publishes forged hellos on the servers.
    let isForging: Bool

    var violations: [String] = []
    private(set) var adoptions: [MasterClaim] = []
    private(set) var suspensions = 0
    private(set) var sameEpochChanges = 0
    private(set) var lowerings = 0
    private(set) var quorumLosses = 0
    var lies = 0
    private(set) var convergedAfter = 0

    init(seed: UInt64) {
        random = SeededGenerator(seed: seed)
        world = SentinelWorld(&random)
        agreement = MasterAgreement(now: 0)
        leaseMilliseconds = random.chance(50) ? nil : random.number(1000...3000)
        policy = HoldPolicy(leaseMilliseconds: leaseMilliseconds)
        holds = HoldJudge(limitMilliseconds: random.chance(50) ? 4000 : random.number(100...1000))
        isForging = random.chance(20)
        lines = world.peers.map { _ in Line() }
        ids = world.peers.indices.map { SentinelID("sentinel-\($0)") }
        lossPercent = random.chance(50) ? 0 : random.number(1...30)
        for _ in 0..<random.number(2...9) { queue.put(.fault, at: random.number(300...(Self.healsAt - 200))) }
        for _ in 0..<random.number(0...3) { queue.put(.doubt, at: random.number(300...Self.healsAt)) }
        if random.chance(10) {
            queue.put(.pause(true), at: random.number(300...5000))
            queue.put(.handover, at: Self.healsAt / 2)
            queue.put(.pause(false), at: random.number(5000...Self.healsAt))
        }
        if isForging || world.peers.contains(where: \.isLiar) { queue.put(.lying, at: random.number(0...5000)) }
        for peer in world.peers.indices {
            queue.put(.poll(peer), at: random.number(0...100))
            queue.put(.gossip(peer), at: random.number(0...2000))
        }
        queue.put(.tick, at: 50)
        queue.put(.masterQuestion, at: 250)
        queue.put(.healed, at: Self.healsAt)
    }

    /// Runs until the end of the world, or until the expected outcome.
    mutating func run() {
        follow(agreement.sentinelsBecameKnown(Set(ids), now: 0))
        let latest = Self.healsAt + Self.convergesToLowerWithin
        while let (time, event) = queue.take(), violations.isEmpty {
            now = max(now, time)
            if isOurs(event), let sleep {
                guard now >= sleep.until else {
                    queue.put(event, at: sleep.until)
                    continue
                }
                self.sleep = nil
                if now - sleep.from > Self.sleepLimit { wakeUp(after: now - sleep.from) }
            }
            handle(event)
            violations += holds.violations
            guard let truth = world.truth, now > Self.healsAt + 2_600 else { continue }
            let isFound = lies > 0 ? agreement.adopted?.endpoint == truth.endpoint : agreement.adopted == truth
            if isFound, !agreement.isSuspended, holds.isOpen {
                convergedAfter = now - Self.healsAt
                return
            }
            // If the honest sentinels are not a majority, nobody can know the truth.
            if lies > 0, world.peers.count(where: { !$0.isLiar && $0.claim == truth }) < agreement.majority { return }
            let isLowering = (agreement.adopted?.epoch ?? 0) > truth.epoch || lowerings > 0
            // An old announcement may be read only after a sleep.
            let isHeld = holds.holds[.promotion] != nil || holds.holds[.succession] != nil
            if now > (isLowering ? latest : Self.healsAt + Self.convergesWithin) + (isHeld ? holds.limitMilliseconds : 0) {
                return violations.append(
                    "at \(now) adopted is \(adopted), suspended \(agreement.isSuspended), held \(holds.holds), route open \(holds.isRouteOpen), "
                        + "truth \(truth), known \(world.peers.map(\.claim))")
            }
        }
    }

    private var adopted: String { agreement.adopted.map { "\($0)" } ?? "none" }

    /// Returns whether the proxy takes part in `event` and therefore must be running.
    private func isOurs(_ event: Event) -> Bool {
        switch event {
        case .question, .roleQuestion, .gossip, .hello, .promoted, .leaderKnows, .demoted, .lying, .fault, .healed: false
        default: true
        }
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .tick:
            follow(agreement.timePassed(now: now))
            queue.put(.tick, at: now + 50)
        case .poll(let peer):
            ask(peer)
            queue.put(.poll(peer), at: now + random.number(400...600))
        case .answer(let peer, let claim, let replicas, let askedAt): answer(peer, claim, replicas, askedAt)
        case .connectionFailed(let peer):
            lines[peer].isAsking = false
            if lines[peer].isAskingAgainDue { ask(peer) }
        case .knownChanged:
            knownUnknown = unknown
            if let unknown { lines[unknown].last = nil }
            follow(agreement.sentinelsBecameKnown(Set(ids.indices.filter { $0 != unknown }.map { ids[$0] }), now: now))
        case .notice: askAll()
        case .announcement(let peer, let isAbort):
            let sentinel = Endpoint(host: ids[peer].text, port: 26379)
            apply(
                isAbort
                    ? policy.promotionAborted(by: sentinel, now: now)
                    : policy.promotionAnnounced(by: sentinel, limitMilliseconds: holds.limitMilliseconds, now: now))
            askAll()
        case .serverHello(let claim): helloReceived(claim)
        case .roleAnswer(let claim, let probe, let isMaster):
            guard probes[claim] == probe else { return }
            probes[claim] = nil
            if isMaster { confirmed = claim }
            follow(agreement.roleAnswered(claim, isMaster: isMaster, now: now))
        case .masterQuestion:
            askMaster()
            queue.put(.masterQuestion, at: now + 250)
        case .masterAnswer(let question, let askedAt, let isMaster): if question == masterQuestion { masterAnswered(isMaster, askedAt) }
        case .doubt: doubt()
        case .handover: apply(policy.handoverBegan(limitMilliseconds: holds.limitMilliseconds, now: now))
        case .pause(let isPaused): apply(isPaused ? policy.paused() : policy.resumed())
        default: worldEvent(event)
        }
    }

    // MARK: Watch

    mutating func follow(_ decisions: [MasterAgreement.Action]) {
        perform(decisions)
        apply(policy.agreementChanged(decisions, agreement.backing(now: now), now: now))
        holds.check(isBacked: isBacked, isInOrder: isInOrder, now: now)
    }

    private mutating func apply(_ actions: [HoldPolicy.Action]) {
        for action in actions {
            holds.carriedOut(action, sentinels: world.peers.count, now: now)
            guard case .confirm = action else { continue }
            masterQuestion = nil
            askMaster()
            askAll()
        }
    }

    private mutating func wakeUp(after milliseconds: Int) {
        agreement.processResumed(now: now)
        probes = [:]
        for peer in lines.indices { lines[peer].last = nil }
        holds.woke(after: milliseconds, answersNeeded: world.peers.count / 2, now: now)
        apply(policy.masterDoubted("asleep"))
    }

    private mutating func doubt() {
        holds.masterDoubted(now: now)
        apply(policy.masterDoubted("doubt"))
    }

    private mutating func helloReceived(_ claim: MasterClaim) {
        guard let adopted = agreement.adopted, claim.epoch > adopted.epoch, claim.endpoint != adopted.endpoint, agreement.knows(claim.endpoint)
        else { return }
        helloClaims.insert(claim)
        askAll()
        let before = agreement.pendingHello
        follow(agreement.helloReceived(claim, now: now))
        guard let pending = agreement.pendingHello, pending != before else { return }
        apply(policy.successorClaimed(limitMilliseconds: holds.limitMilliseconds, now: now))
    }

    private mutating func askAll() { for peer in lines.indices { ask(peer) } }

    private mutating func ask(_ peer: Int) {
        guard !lines[peer].isAsking else {
            lines[peer].isAskingAgainDue = true
            return
        }
        lines[peer].isAsking = true
        lines[peer].isAskingAgainDue = false
        queue.put(.question(peer, askedAt: now), at: now + random.number(0...15))
    }

    private mutating func answer(_ peer: Int, _ claim: MasterClaim?, _ replicas: [Endpoint], _ askedAt: Int) {
        lines[peer].isAsking = false
        if peer != knownUnknown {
            lines[peer].last = (claim, now, askedAt)
            holds.sentinelAnswered(peer, askedAt: askedAt)
            if let claim, !world.peers[peer].isLiar { told.append((now, claim.epoch)) }
        }
        follow(agreement.sentinelReported(ids[peer], claim, replicas: replicas, askedAt: askedAt, now: now))
        if lines[peer].isAskingAgainDue { ask(peer) }
    }

    private mutating func perform(_ actions: [MasterAgreement.Action]) {
        for action in actions {
            switch action {
            case .probe(let claim):
                lastProbe += 1
                probes[claim] = lastProbe
                queue.put(.roleQuestion(claim, probe: lastProbe), at: now + random.number(0...20))
            case .adopt(let claim):
                judgeAdoption(claim)
                holds.masterAdopted()
                (probes, masterQuestion, masterSilentSince, hasMasterDenied) = ([:], nil, nil, false)
            case .suspend(let claim):
                suspensions += 1
                let others = fresh.count { $0.epoch > claim.epoch && $0.endpoint != claim.endpoint }
                if others < agreement.majority { violations.append("at \(now) suspended \(claim) with \(others) against it") }
            case .contradicted(let sentinel, let claim):
                if claim == agreement.adopted { violations.append("at \(now) \(sentinel) contradicts nobody by \(claim)") }
            case .quorumReached:
                if hasQuorum == true { violations.append("at \(now) quorum reached twice") }
                hasQuorum = true
            case .quorumLost:
                if hasQuorum == false { violations.append("at \(now) quorum lost twice") }
                hasQuorum = false
                quorumLosses += 1
            }
        }
    }

    /// Asks the adopted master for its role, unless a question is in flight.
    private mutating func askMaster() {
        guard masterQuestion == nil, let adopted = agreement.adopted, let index = world.node(adopted.endpoint), index < world.nodes.count else {
            return
        }
        lastMasterQuestion += 1
        masterQuestion = lastMasterQuestion
        let node = world.nodes[index]
        let delay = node.isReachable ? random.number(0...20) : 1000
        let isMaster = node.isReachable && node.isUp ? node.isMaster : nil
        queue.put(.masterAnswer(question: lastMasterQuestion, askedAt: now, isMaster: isMaster), at: now + delay)
    }

    private mutating func masterAnswered(_ isMaster: Bool?, _ askedAt: Int) {
        masterQuestion = nil
        guard let isMaster else {
            let since = masterSilentSince ?? now
            masterSilentSince = since
            if now - since > 10_000 { follow(agreement.masterAnswered(isMaster: false, now: now)) }
            return
        }
        masterSilentSince = nil
        hasMasterDenied = !isMaster
        if isMaster {
            holds.masterConfirmed(askedAt: askedAt)
            policy.masterConfirmedRole(now: now)
        } else {
            holds.masterDoubted(now: now)
            apply(policy.masterDeniedRole("role"))
        }
        follow(agreement.masterAnswered(isMaster: isMaster, now: now))
    }

    // MARK: Judge

    /// The recent claims.
    private var fresh: [MasterClaim] {
        lines.compactMap { line in line.last.flatMap { now - $0.at <= 2000 ? $0.claim : nil } }
    }

    /// Whether a majority has confirmed the master within the lease; true if that is not required.
    private var isBacked: Bool {
        guard let leaseMilliseconds, let adopted = agreement.adopted else { return true }
        let backers = lines.count { line in
            line.last.map { $0.claim?.endpoint == adopted.endpoint && now - $0.askedAt <= leaseMilliseconds } ?? false
        }
        return backers >= agreement.majority
    }

    /// Whether the master works and every honest sentinel that can be reached names it, and these are a majority.
    private var isInOrder: Bool {
        guard lossPercent == 0, !agreement.isSuspended, let adopted = agreement.adopted, let index = world.node(adopted.endpoint),
            index < world.nodes.count
        else { return false }
        let node = world.nodes[index]
        let honest = world.peers.filter { !$0.isLiar && $0.isUp && $0.isReachable && $0.lag < 200 }
        return node.isUp && node.isReachable && node.isMaster && honest.allSatisfy { $0.claim == adopted } && honest.count > world.peers.count / 2
            && unknown == nil
    }

    private mutating func judgeAdoption(_ claim: MasterClaim) {
        defer { adoptions.append(claim) }
        // Whoever names the same server in a later epoch backs it too.
        let named = fresh.count { $0.endpoint == claim.endpoint && $0.epoch >= claim.epoch }
        if !world.claimed.contains(claim) { violations.append("at \(now) adopted \(claim), which nobody ever claimed") }
        if confirmed != claim { violations.append("at \(now) adopted \(claim), which never said that it is master") }
        if named == 0, !helloClaims.contains(claim) { violations.append("at \(now) adopted \(claim), which nobody names") }
        let rivals = fresh.count { $0.epoch == claim.epoch && $0.endpoint != claim.endpoint && $0.endpoint != SentinelWorld.foreign }
        if rivals > 0, named < agreement.majority {
            violations.append("at \(now) adopted \(claim), which \(named) name, against \(rivals) in its epoch")
        }
        guard let old = adoptions.last else { return }
        if claim.epoch == old.epoch, claim.endpoint != old.endpoint {
            sameEpochChanges += 1
            if named < agreement.majority { violations.append("at \(now) went from \(old) to \(claim), which only \(named) name") }
        }
        if claim.epoch < old.epoch {
            lowerings += 1
            let newer = told.last { $0.epoch >= old.epoch }
            if named < agreement.majority { violations.append("at \(now) went back from \(old) to \(claim), which only \(named) name") }
            if claim.endpoint != old.endpoint, !hasMasterDenied, let newer, now - newer.at < 3000 {
                violations.append("at \(now) went back from \(old) to \(claim), though one told \(newer)")
            }
        }
    }
}
