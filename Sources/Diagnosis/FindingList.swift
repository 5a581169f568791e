import Observability

/// Collects what the rules find in one pool. ``Causes`` turns that into findings.
final class FindingList {
    /// What is missing for a finding to go. Another finding may explain why.
    enum Lack: Hashable {
        /// The members refuse Mastergate, or are not where the settings say.
        case contact
        /// The same for one member.
        case contactWith(String)
        case sentinels
        /// The sentinels' own contact with the servers.
        case sight
        case replicas(of: String)
        /// The link of one replica to its master.
        case replication(at: String)
        case master
        case rights
        case configurationFiles
        case shortTimer
    }

    struct Entry: Hashable {
        let kind: FindingKind
        let severity: Finding.Severity
        let server: String
        let problem: String
        let fix: Fix
        let lacks: [Lack]
        /// The members that a finding about several of them names.
        var members: [String] = []
    }

    private let ceiling: Finding.Severity
    private(set) var all: [Entry] = []
    // The sentinels can list hundreds of dead replicas, so nothing is searched for each entry.
    private var known: Set<Entry> = []
    private var serversByKind: [FindingKind: Set<String>] = [:]

    init(ceiling: Finding.Severity = .critical) { self.ceiling = ceiling }

    func has(_ kind: FindingKind, at server: String? = nil) -> Bool {
        guard let servers = serversByKind[kind] else { return false }
        return server.map(servers.contains) ?? true
    }

    func add(
        _ kind: FindingKind, _ severity: Finding.Severity, at server: String = "", among members: [String] = [], _ problem: String,
        lacking lacks: [Lack] = [], fix: Fix
    ) {
        let entry: Entry = Entry(
            kind: kind, severity: min(severity, ceiling), server: server, problem: problem, fix: fix, lacks: lacks, members: members)
        guard known.insert(entry).inserted else { return }
        serversByKind[kind, default: []].insert(server)
        // The outage leads the list, although it is found last.
        all.insert(entry, at: kind == .noMaster ? 0 : all.count)
    }
}
