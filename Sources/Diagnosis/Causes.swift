import Observability
import Settings

/// Decides which finding follows from which, and gives each consequence the fix of its cause.
struct Causes {
    private typealias Entry = FindingList.Entry

    private static let contactKinds: [FindingKind] = [.cannotConnect, .passwordRefused, .unknownMaster, .rightsMissing]

    private let entries: [Entry]
    /// Nil for the findings of the process.
    private let pool: PoolEvidence?

    init(of list: FindingList, in pool: PoolEvidence?) {
        entries = list.all
        self.pool = pool
    }

    /// Each cause, followed by its consequences.
    var findings: [Finding] {
        let parents: [Int?] = entries.indices.map(parent)
        let roots: [Int] = entries.indices.map { Array(sequence(first: $0) { parents[$0] }.prefix(entries.count)).last ?? $0 }
        var seen: Set<Int> = []
        return roots.filter { seen.insert($0).inserted }.flatMap { root in
            findings(of: entries[root], entries.indices.filter { roots[$0] == root && $0 != root }.map { entries[$0] })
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

    private func located(_ entry: Entry) -> Fix {
        var seen: Set<String> = []
        let servers: [String] = entries.filter { areAlike($0, entry) }.flatMap { $0.server.isEmpty ? $0.members : [$0.server] }
        return entry.fix.located(at: CountText.list(servers.filter { seen.insert($0).inserted }))
    }

    private func areAlike(_ first: Entry, _ second: Entry) -> Bool { first.kind == second.kind && first.fix == second.fix }

    /// Returns the index of the finding that the one at `index` follows from; nil if there is none.
    private func parent(of index: Int) -> Int? {
        let entry: Entry = entries[index]
        // What was not checked in an outage is of no interest yet.
        let lacks: [FindingList.Lack] = entry.lacks + (entry.kind == .notChecked && pool?.outage != nil ? [.master] : [])
        for lack in lacks {
            // A finding follows only from the kinds before its own, so there is no cycle.
            for kind in Self.kinds(explaining: lack).prefix(while: { $0 != entry.kind }) {
                if let cause = entries.firstIndex(where: { $0.kind == kind && explains($0, lack, of: entry) }) { return cause }
            }
        }
        let alike: [Int] = entries.indices.filter { areAlike(entries[$0], entry) && entries[$0].lacks.isEmpty == entry.lacks.isEmpty }
        let worst: Finding.Severity? = alike.map { entries[$0].severity }.max()
        return alike.first { entries[$0].severity == worst }.flatMap { $0 == index ? nil : $0 }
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
