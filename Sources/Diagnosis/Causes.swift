import Observability
import Settings

/// Decides which finding follows from which, and gives each consequence the fix of its cause.
struct Causes {
    private typealias Entry = FindingList.Entry

    private static let contactKinds: [FindingKind] = [.cannotConnect, .passwordRefused, .unknownMaster, .rightsMissing]

    /// What findings of one kind with one fix have in common. The sentinels can list hundreds of dead replicas, so they are grouped once.
    private struct Likeness: Hashable {
        let kind: FindingKind
        let fix: Fix
    }

    private struct Group {
        /// The fix, with the names of all their servers.
        let fix: Fix
        /// The index of the first of the worst, by whether they lack anything.
        var leads: [Bool: Int] = [:]
    }

    private let entries: [Entry]
    private let indicesByKind: [FindingKind: [Int]]
    private let groups: [Likeness: Group]
    /// Nil for the findings of the process.
    private let pool: PoolEvidence?

    init(of list: FindingList, in pool: PoolEvidence?) {
        let entries: [Entry] = list.all
        self.entries = entries
        indicesByKind = Dictionary(grouping: entries.indices) { entries[$0].kind }
        groups = Dictionary(grouping: entries.indices) { Self.likeness(entries[$0]) }.mapValues { Self.group($0, of: entries) }
        self.pool = pool
    }

    private static func likeness(_ entry: Entry) -> Likeness { Likeness(kind: entry.kind, fix: entry.fix) }

    private static func group(_ indices: [Int], of entries: [Entry]) -> Group {
        var seen: Set<String> = []
        let servers: [String] = indices.flatMap { entries[$0].server.isEmpty ? entries[$0].members : [entries[$0].server] }
        var group: Group = Group(fix: entries[indices[0]].fix.located(at: CountText.list(servers.filter { seen.insert($0).inserted })))
        for index in indices {
            let entry: Entry = entries[index]
            let isWorst: Bool = group.leads[entry.lacks.isEmpty].map { entry.severity > entries[$0].severity } ?? true
            if isWorst { group.leads[entry.lacks.isEmpty] = index }
        }
        return group
    }

    /// Each cause, followed by its consequences.
    var findings: [Finding] {
        let parents: [Int?] = entries.indices.map(parent)
        let roots: [Int] = entries.indices.map { Array(sequence(first: $0) { parents[$0] }.prefix(entries.count)).last ?? $0 }
        let indicesByRoot: [Int: [Int]] = Dictionary(grouping: entries.indices) { roots[$0] }
        var seen: Set<Int> = []
        return roots.filter { seen.insert($0).inserted }.flatMap { root in
            findings(of: entries[root], indicesByRoot[root, default: []].filter { $0 != root }.map { entries[$0] })
        }
    }

    private func findings(of lead: Entry, _ consequences: [Entry]) -> [Finding] {
        let ordered: [Entry] = consequences.filter { $0.kind == lead.kind } + consequences.filter { $0.kind != lead.kind }
        var fix: Fix = located(lead)
        for step in ordered.flatMap({ located($0).fallback }) where !fix.allSteps.contains(step) && !refusesMastergate(lead) {
            fix.fallback.append(step)
        }
        fix = Fix(fix.steps.flatMap(Self.withRestartNote), fallback: fix.fallback.flatMap(Self.withRestartNote))
        return ([lead] + ordered).enumerated().map { index, entry in
            var finding: Finding = Finding(
                id: entry.kind.rawValue, severity: entry.severity, pool: pool?.settings.name ?? "", server: entry.server, problem: entry.problem,
                fix: fix)
            if index > 0 { finding.cause = lead.kind.rawValue }
            return finding
        }
    }

    private static func withRestartNote(_ step: Fix.Step) -> [Fix.Step] {
        guard let note = RestartNote.sentence(about: step.text) else { return [step] }
        return [step, "\(note)."]
    }

    /// Refused is not dead, so the advice for dead members must not follow.
    private func refusesMastergate(_ entry: Entry) -> Bool { Self.contactKinds.contains(entry.kind) }

    private func located(_ entry: Entry) -> Fix { groups[Self.likeness(entry)]?.fix ?? entry.fix }

    /// Returns the index of the finding that the one at `index` follows from; nil if there is none.
    private func parent(of index: Int) -> Int? {
        let entry: Entry = entries[index]
        // What was not checked in an outage is of no interest yet.
        let lacks: [FindingList.Lack] = entry.lacks + (entry.kind == .notChecked && pool?.outage != nil ? [.master] : [])
        for lack in lacks {
            // A finding follows only from the kinds before its own, so there is no cycle.
            for kind in Self.kinds(explaining: lack).prefix(while: { $0 != entry.kind }) {
                if let cause = indicesByKind[kind]?.first(where: { explains(entries[$0], lack, of: entry) }) { return cause }
            }
        }
        let lead: Int? = groups[Self.likeness(entry)]?.leads[entry.lacks.isEmpty]
        return lead == index ? nil : lead
    }

    private static func kinds(explaining lack: FindingList.Lack) -> [FindingKind] {
        switch lack {
        case .contact, .contactWith: contactKinds
        case .sentinels: [.sentinelDown, .deadSentinels, .sentinelsApart, .noQuorum]
        case .sight: [.sentinelBlind]
        case .replicas: [.replicaDown, .addressUnreachable, .noReplica]
        case .replication: [.masterauth, .tlsReplication]
        case .master: [.noMaster, .loading, .slotsUnserved]
        case .rights: [.passwordRefused, .rightsMissing, .commandMissing]
        case .configurationFiles: [.rolesForgotten]
        case .shortTimer: [.slowFailover]
        }
    }

    private func explains(_ cause: Entry, _ lack: FindingList.Lack, of entry: Entry) -> Bool {
        switch lack {
        // A login that an earlier one stands in for causes no outage.
        case .contact: cause.severity >= entry.severity
        case .contactWith(let member): cause.members.contains(member)
        case .sentinels: cause.severity >= .warning
        case .replicas(let master): cause.server == master || isReplica(cause.server, beside: master)
        case .replication(let replica): cause.server == replica
        case .master: cause.severity == .critical || cause.kind == .noMaster
        case .rights: entry.server.isEmpty || cause.server == entry.server
        case .sight, .configurationFiles, .shortTimer: true
        }
    }

    private func isReplica(_ server: String, beside member: String) -> Bool {
        pool?.groups.contains { group in
            let replicas: [String] = group.replicas.map(\.address)
            return replicas.contains(server) && (group.master.address == member || replicas.contains(member))
        } == true
    }
}
