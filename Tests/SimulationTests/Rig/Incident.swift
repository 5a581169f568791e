import TestSupport

/// What happens to a master, under which circumstances, and to which instances. It follows from a seed, and knows nothing of what Mastergate does.
struct Incident {
    enum Event: CaseIterable {
        case crash
        /// A supervisor starts the master again.
        case supervisedCrash, restart
        case plannedFailover
        /// An operator replaces the dead master through an instance that has started since its death.
        case forcedFailover
    }

    enum Circumstance: CaseIterable {
        case calm
        /// The last replica is away or loads for a while, and a master takes no write without a replica.
        case replicaRestarts, replicaLoads
        /// A firewall keeps the sentinels from the preferred replica.
        case replicaIsHidden
        case sentinelIsInTilt, sentinelRestarts
        /// No file keeps the roles, and the replicas restart after the master.
        case rolesAreFixed
    }

    struct Instance {
        enum Fate: CaseIterable { case runs, restarts, startsLate, reloads }

        let leads: Bool
        let insistsOnReplacement: Bool
        let fate: Fate
        /// When the fate strikes, after the event, and for how long the instance is away then.
        let fateMilliseconds: Int
        let awayMilliseconds: Int
    }

    let event: Event
    let circumstance: Circumstance
    let instances: [Instance]
    let confirmsWrites: Bool
    /// Whether a master that restarts has all its data or none.
    let keepsData: Bool
    let masterAwayMilliseconds: Int
    let loadingMilliseconds: Int
    let sequel: Sequel.Kind
    let sequelRestartsInstances: Bool

    /// Consecutive seeds go through all combinations of event, circumstance and sequel, because their numbers have no common divisor.
    init(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        event = Event.allCases[Int(seed) % Event.allCases.count]
        circumstance = Circumstance.allCases[Int(seed) % Circumstance.allCases.count]
        instances = (0..<[1, 1, 2, 3][random.number(0...3)]).map { index in
            Instance(
                leads: index == 0 || random.chance(60), insistsOnReplacement: random.chance(40),
                fate: random.chance(index == 0 ? 70 : 25) ? .runs : Instance.Fate.allCases[random.number(1...3)],
                fateMilliseconds: random.number(0...(random.chance(50) ? 40 : 2000)), awayMilliseconds: random.number(100...1000))
        }
        confirmsWrites = random.chance(30)
        keepsData = random.chance(85)
        masterAwayMilliseconds = random.number(0...(random.chance(30) ? 100 : 2000))
        loadingMilliseconds = random.chance(30) ? random.number(100...600) : 0
        sequel = Sequel.Kind.allCases[Int(seed) % Sequel.Kind.allCases.count]
        sequelRestartsInstances = random.chance(40)
    }
}
