import TestSupport
import Testing

@testable import Migration

/// A source, its sentinels, a target and two instances. Writes are numbers, and anything may happen between two steps.
struct MigrationWorld {
    static let budget = PauseBudget(pauseMilliseconds: 900)

    var faultPercent = 8
    private var generator: SeededGenerator
    private(set) var acknowledged: [Int] = []
    private(set) var source: [Int] = []
    private(set) var target: [Int] = []
    private(set) var record: MoveRecord.State?
    private(set) var isFenced = false
    private(set) var isDisarmed = false
    private var isPaused = false
    private var hasLease = false
    private var haveMoved = [false, false]

    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    mutating func anyGoal() -> MigrationRun.Goal { MigrationRun.Goal.allCases.randomElement(using: &generator) ?? .cutover }

    /// Returns nil if the run is killed.
    mutating func run(_ goal: MigrationRun.Goal) -> MigrationRun.Ending? {
        var run = MigrationRun(goal, Self.budget)
        var hasRearmingFailed = false
        var hasDisarmed = false
        hasLease = false
        for _ in 0..<100 {
            passTime()
            switch run.action {
            case .end(let ending):
                if case .unfinished = ending { return ending }
                #expect(!hasDisarmed || isDisarmed == isFenced || hasRearmingFailed, "the sentinels are left disarmed")
                return ending
            case .perform(let step):
                if happens(faultPercent / 2) { return nil }
                #expect(goal != .rehearsal || ![.disarm, .rearm, .pause, .resume, .fence].contains(step))
                let fails = happens(faultPercent)
                // A step whose reply is lost has had its effect.
                let outcome = fails && happens(50) ? .done : perform(step)
                if step == .disarm { hasDisarmed = true }
                if step == .rearm { hasRearmingFailed = fails }
                run.stepEnded(fails ? .failed("lost") : outcome)
            }
        }
        Issue.record("the run does not end")
        return nil
    }

    private mutating func perform(_ step: MigrationRun.Step) -> MigrationRun.Outcome {
        switch step {
        case .inspectSource: return isFenced ? .foundCutover : .done
        case .inspectTarget: #expect(record != .moved)
        case .ruleOutFence: return record == .moved ? .foundCutover : record == .copying ? .done : .failed("in doubt")
        case .confirm: break
        case .check: store([], .copying)
        case .discard: store([], nil)
        case .copy, .verify: target = source
        case .rehearse:
            store(source, .copying)
            return .took(milliseconds: happens(4 * faultPercent) ? 5000 : 10)
        case .disarm, .rearm: isDisarmed = step == .disarm
        case .pause, .resume:
            isPaused = step == .pause
            hasLease = isPaused
            if step == .resume { record = .copying }
        case .drain: store(source, .complete)
        case .fence:
            guard hasLease else { return .late }
            isFenced = true
        case .record: record = .moved
        }
        return .done
    }

    private mutating func store(_ writes: [Int], _ state: MoveRecord.State?) {
        target = writes
        record = state
    }

    private mutating func passTime() {
        if happens(2 * faultPercent) { hasLease = false }
        if !hasLease, happens(50) { isPaused = false }
        // Armed sentinels replace a fenced master by a replica.
        if !isDisarmed { isFenced = false }
        write(atTarget: false)
        for instance in haveMoved.indices where happens(70) {
            if happens(faultPercent) { haveMoved[instance] = false }
            let entry = record.map { MoveRecord.Entry(record: MoveRecord(identity: "a"), state: $0, stamp: nil) }
            var evidence = MoveEvidence(source: isFenced ? .fenced(nil) : .serving(nil), records: happens(faultPercent) ? [] : [entry])
            evidence.targetHasKeys = true
            switch MoveVerdict(evidence) {
            case .target: haveMoved[instance] = true
            case .targetOnceRecorded: record = .moved
            case .nowhere: Issue.record("the source is fenced without a complete copy")
            case .sourceDespiteRecord: Issue.record("a true record is doubted")
            case .source, .unknown, .unknownUntilSearched: break
            }
            write(atTarget: haveMoved[instance])
        }
        #expect((isFenced || record == .moved ? target : source) == acknowledged)
    }

    private mutating func write(atTarget: Bool) {
        guard atTarget || !isFenced && !isPaused else { return }
        if atTarget { target.append(acknowledged.count) } else { source.append(acknowledged.count) }
        acknowledged.append(acknowledged.count)
    }

    private mutating func happens(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &generator) < percent }
}
