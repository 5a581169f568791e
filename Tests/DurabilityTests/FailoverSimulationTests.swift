import Bytes
import TestSupport
import Testing

@testable import Durability
@testable import Sentinel

/// Seeded worlds with lag, one fault and a promotion, in which the real state machines decide.
@Suite("Confirmed writes in simulated failovers") struct FailoverSimulationTests {
    private static let seeds: Range<UInt64> = 0..<120

    @Test("no acknowledged write is lost, none runs twice, and writes go on") func promise() {
        var counts: [String: Int] = [:]
        for seed in Self.seeds {
            let world = ReplicatedWorld(seed: seed, rule: .whole)
            #expect(world.play() == nil, "seed \(seed)")
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        for what in ["promotions", "dropped", "sent again", "found to have run"] { #expect(counts[what, default: 0] > 5, "\(what): \(counts)") }
    }

    @Test("a weaker rule for dropping a replica loses writes", arguments: [ReplicatedWorld.Rule.timeoutAlone, .noTroubleSeen])
    func weakened(rule: ReplicatedWorld.Rule) {
        #expect(Self.seeds.contains { ReplicatedWorld(seed: $0, rule: rule).play()?.contains("lost") == true })
    }
}

final class ReplicatedWorld {
    enum Rule { case whole, timeoutAlone, noTroubleSeen }
    private enum Fault: CaseIterable { case crash, isolated, unseen, split, replicaDies, replicaLags }

    private final class Server {
        let endpoint: Endpoint
        /// Each write with the time at which this server got it.
        var stream: [(words: [String], at: Int)] = []
        var master: Server?
        var lag = 0
        var (isAlive, reachesMaster, isSeenBySentinels) = (true, true, true)
        var acknowledged = 0

        init(_ port: UInt16) { endpoint = Endpoint(host: "host", port: port) }

        func expiry(of key: String?) -> Int? { stream.last { $0.words.count > 2 && $0.words[1] == key }.flatMap { Int($0.words.last ?? "") } }
    }

    private static let stepMilliseconds = 20
    private var random: SeededGenerator
    private let rule: Rule
    private let servers = (1...3).map { Server($0) }
    private var now = 0
    private(set) var counts: [String: Int] = [:]

    // The sentinels.
    private var reachedAt = [0, 0, 0]
    private var promoted: (server: Server, knownAt: Int)?

    // The proxy.
    private var master: Server
    private var link = JournalDriver(name: "first")
    private var lostLink: (link: JournalDriver, inFlight: [Int])?
    private var inStep = ReplicasInStep()
    private var rounds: [(ticket: Int?, goal: UInt64)] = []
    private var (inFlight, acknowledged, lastWrite): ([Int], [Int], Int) = ([], [], 0)

    init(seed: UInt64, rule: Rule) {
        (random, self.rule, master) = (SeededGenerator(seed: seed), rule, servers[0])
        for replica in servers.dropFirst() { (replica.master, replica.lag) = (master, number(0...120)) }
    }

    private func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(random.next() >> 11) % range.count }
    private func count(_ what: String, _ count: Int = 1) { counts[what, default: 0] += count }

    /// Returns what is wrong in the end.
    func play() -> String? {
        let (fault, faultAt) = (Fault.allCases[number(0...(Fault.allCases.count - 1))], number(50...120) * Self.stepMilliseconds)
        var acknowledgedBefore = 0
        while now < faultAt + 5000 {
            now += Self.stepMilliseconds
            if now == faultAt { cause(fault) }
            if now == faultAt + 4000 { acknowledgedBefore = acknowledged.count }
            replicate()
            watchAsSentinels()
            write()
            confirm()
        }
        let stored = master.stream.filter { $0.words[0] == "INCR" }.compactMap { Int($0.words[1]) }
        if Set(stored).count < stored.count { return "\(fault): a write ran twice" }
        if let lost = Set(acknowledged).subtracting(stored).min() { return "\(fault): write \(lost) is lost" }
        return acknowledged.count > acknowledgedBefore ? nil : "\(fault): writes stand still"
    }

    private func cause(_ fault: Fault) {
        let (near, far) = (servers[1], servers[2])
        switch fault {
        case .crash: (master.isAlive, master.isSeenBySentinels) = (false, false)
        case .isolated: (master.isSeenBySentinels, near.reachesMaster, far.reachesMaster) = (false, false, false)
        case .unseen: master.isSeenBySentinels = false
        case .split: (master.isSeenBySentinels, near.isSeenBySentinels, far.reachesMaster) = (false, false, false)
        case .replicaDies: (far.isAlive, far.isSeenBySentinels) = (false, false)
        case .replicaLags: far.lag = 1500
        }
    }

    private func replicate() {
        for replica in servers where replica.isAlive && replica.reachesMaster {
            guard let master = replica.master, master.isAlive else { continue }
            replica.stream += master.stream.dropFirst(replica.stream.count).prefix { $0.at + replica.lag <= now }
            replica.acknowledged = replica.stream.count
        }
    }

    private func watchAsSentinels() {
        let watched = promoted?.server ?? servers[0]
        for index in 0..<3 where watched.isSeenBySentinels && (now + 340 * index) % 1000 < Self.stepMilliseconds { reachedAt[index] = now }
        if promoted == nil, now - reachedAt.sorted()[1] > 1500,
            let best = servers.dropFirst().filter(\.isSeenBySentinels).max(by: { $0.stream.count < $1.stream.count })
        {
            (best.master, promoted) = (nil, (best, now + number(0...900)))
            count("promotions")
        }
        guard let (successor, knownAt) = promoted, now >= knownAt, master !== successor else { return }
        for other in servers.dropFirst() where other !== successor {
            (other.master, other.reachesMaster, other.stream, other.acknowledged) = (successor, true, [], 0)
        }
        (master, inStep, rounds, lostLink) = (successor, ReplicasInStep(), [], (link, inFlight))
        (link, inFlight) = (JournalDriver(name: "second"), [])
    }

    private func write(again: [Int] = []) {
        var numbers = again
        if lostLink == nil, again.isEmpty, inFlight.count < 8 {
            numbers = (0..<number(0...2)).map { lastWrite + 1 + $0 }
            lastWrite += numbers.count
        }
        inFlight += numbers
        (link.conditions.now, link.conditions.mayWrite) = (now, inStep.count > 0)
        let requests = link.sendWords(numbers.map { "INCR \($0)" })
        guard master.isAlive else { return }
        var isSilent = false
        for words in requests {
            if words[0] == "ClienT" { isSilent = words[2] == "OFF" } else { master.stream.append((words, now)) }
            if !isSilent { answered(link.receive(words[0] == "ClienT" || words[0] == "SeT" ? "+OK\r\n" : ":1\r\n")) }
        }
    }

    private func answered(_ replies: String) { for _ in replies.split(separator: "\r\n") { acknowledged.append(inFlight.removeFirst()) } }

    private func confirm() {
        guard master.isAlive else { return }
        master.stream.append((["PEXPIRE"], now))
        let goal = UInt64(master.stream.count)
        rounds.append((link.isRoundWanted ? link.beginRound() : nil, goal))
        // A master lists a replica that is cut off until its timeout, and one that has left it no longer.
        let listed = servers.filter { $0.master === master && $0.isAlive }
        let offsets = Dictionary(uniqueKeysWithValues: listed.map { ($0.endpoint, UInt64($0.acknowledged)) })
        inStep.roundEnded(ReplicasInStep.Round(goal: goal, at: now, offsets: offsets), now: now)
        count("dropped", inStep.dropSilent(now: now, limit: 15_000, evidence: evidence).count)
        while let round = rounds.first, round.goal <= inStep.confirmedOffset ?? 0 {
            rounds.removeFirst()
            if let ticket = round.ticket { answered(link.confirm(ticket)) }
            settle()
        }
    }

    private func evidence(_ replica: Endpoint, since: Int) -> ReplicasInStep.Evidence {
        var sightings = MasterSightings()
        for (index, time) in reachedAt.enumerated() {
            var report = SentinelReport()
            (report.claim, report.flags) = (MasterClaim((promoted?.server ?? servers[0]).endpoint, epoch: 0), now - time > 1200 ? ["s_down"] : [])
            report.reachedAgoMilliseconds = rule == .whole ? now - time : 0
            sightings.reported(report, by: SentinelID("\(index)"), askedAt: now)
        }
        let isReached = rule == .timeoutAlone || sightings.back(master.endpoint, since: since, majority: 2)
        return (
            callsItselfMaster: rule != .timeoutAlone && promoted?.server.endpoint == replica,
            backing: isReached ? .reached : sightings.trust(master.endpoint, since: since, majority: 2) ? .untroubled : .lacking
        )
    }

    private func settle() {
        guard let (lost, numbers) = lostLink.take() else { return }
        let outcome = lost.settle(time: master.expiry(of: lost.journal.decisiveMarker?.key))
        let ran = outcome.replies.split(separator: "\r\n").count
        var unsentBytes = outcome.unsentBytes
        let again = numbers.reversed().prefix {
            unsentBytes -= JournalDriver.bytes(["INCR \($0)"]).count
            return unsentBytes >= 0
        }
        acknowledged += numbers.prefix(ran)
        count("found to have run", ran)
        count("sent again", again.count)
        if !again.isEmpty { write(again: again.reversed()) }
    }
}
