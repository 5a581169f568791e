import Observability
import Servers

/// Finds the sentinels and servers that refuse Mastergate, or that are not where the settings say. Refused is not dead.
struct ContactRules {
    private typealias Member = (address: String, fault: ContactFault?, isAccepting: Bool)

    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        for (address, fault) in pool.ownPorts.sorted(by: { $0.key < $1.key }) where !pool.listedProxies.contains(address) {
            let problem: String = "\(address) is Mastergate's own port, so Mastergate cannot start on this machine"
            list.add(.cannotConnect, .critical, at: address, among: [address], problem, fix: fault.fix(doOthersAccept: false))
        }
        checkSentinels()
        pool.masters.forEach(checkLogins)
        checkServers()
    }

    private func checkSentinels() {
        let members: [Member] = pool.sentinels.map { ($0.address, $0.report == nil ? $0.fault : nil, $0.report != nil) }
        let ifDown: Fix.Step = "If the addresses are right, start the sentinels. Start no Redis server before them."
        check(members, called: "sentinel", isCritical: pool.outage != nil && !pool.topology.hasQuorum, ifDown: [ifDown])
    }

    private func checkServers() {
        // A refusing replica stops no command yet. SuccessionRules reports it.
        let areAllRefusing: Bool = !pool.servers.contains(where: \.state.isServing)
        let servers: [ServerEvidence] = areAllRefusing ? pool.servers + pool.candidates : pool.masters
        var seen: Set<String> = []
        var members: [Member] = servers.filter { seen.insert($0.address).inserted }.map { ($0.address, fault(at: $0), isAccepting($0)) }
        if !areAllRefusing { members += pool.groups.flatMap(\.replicas).map { ($0.address, nil, isAccepting($0)) } }
        let isCritical: Bool = pool.outage != nil || pool.cluster?.unservedSlotCount ?? 0 > 0
        // No master is known to have lived there. So the check of the address stays first, and the warning is an ordinary step.
        let ifDown: [Fix.Step] = ["If the address is right, Redis is down or cut off.", "\(Fix.Step.deadMasterUnlessAlone.text)"]
        check(members, called: "server", isCritical: isCritical, ifDown: ifDown)
    }

    private func isAccepting(_ server: ServerEvidence) -> Bool { (server.state.isServing || server.state == .loading) && fault(at: server) == nil }

    private func fault(at server: ServerEvidence) -> ContactFault? {
        let isCandidate: Bool = pool.candidates.contains { $0.address == server.address }
        guard isCandidate, server.demandsPassword, server.refusedLogins.isEmpty else { return server.fault }
        return pool.serverContact.flatMap { ContactFault(.passwordRequired, $0) }
    }

    /// - Parameter ifDown: the steps for members that are configured rightly, and do not run.
    private func check(_ members: [Member], called noun: String, isCritical: Bool, ifDown: [Fix.Step]) {
        let members: [Member] = members.filter { pool.ownPorts[$0.address] == nil }
        let doOthersAccept: Bool = members.contains(where: \.isAccepting)
        var faulty: [Member] = members.filter { $0.fault?.isRefusal == true }
        // An address is suspect only while nobody has ever answered.
        let areUnreached: Bool = faulty.isEmpty && !doOthersAccept && pool.topology.master == nil
        if areUnreached { faulty = members.filter { $0.fault?.mayBeWrongAddress == true || $0.fault?.kind == .unresolved } }
        while let fault = faulty.first?.fault {
            // One mistake can show in several ways, as a server's last words race with the end of the connection.
            let isAlike: (Member) -> Bool = { $0.fault?.fix(doOthersAccept: false).steps.first == fault.fix(doOthersAccept: false).steps.first }
            let addresses: [String] = faulty.filter(isAlike).map(\.address)
            faulty.removeAll(where: isAlike)
            let isOne: Bool = addresses.count == 1
            let problem: String =
                "Mastergate cannot use the \(noun)\(isOne ? "" : "s") \(CountText.list(addresses)): \(fault.problem(of: isOne ? "it" : "each one"))"
            var fix: Fix = fault.fix(doOthersAccept: doOthersAccept)
            if areUnreached, fault.mayBeWrongAddress { fix.steps += ifDown }
            list.add(fault.findingKind, isCritical ? .critical : .warning, at: isOne ? addresses[0] : "", among: addresses, problem, fix: fix)
        }
    }

    private func checkLogins(at server: ServerEvidence) {
        for login in server.refusedLogins {
            let others: [ServerEvidence] = pool.masters.filter { $0.state.isServing && !$0.refusedLogins.contains { $0.settings == login.settings } }
            let atServer: String = "give the server that user and password with ACL SETUSER, and in its configuration"
            let steps: [Fix.Step] =
                others.isEmpty
                ? ContactFault.correction(of: login.settings, hasUser: login.hasUser) + ["If the settings are right, \(atServer)."]
                : ["The other masters accept \(login.names), so \(atServer)."]
            list.add(
                .passwordRefused, login.hasWorked ? .warning : .critical, at: server.address, among: [server.address],
                "\(server.address) refuses \(login.names)" + (login.hasWorked ? "; an earlier login is in use, which a restart forgets" : ""),
                fix: Fix(steps + stepsForSentinels(lockedOutOf: server)))
        }
    }

    /// A changed password often locks out the sentinels and the replicas too.
    private func stepsForSentinels(lockedOutOf server: ServerEvidence) -> [Fix.Step] {
        let waits: [Int] = pool.reports.flatMap(\.unansweredMilliseconds).filter { $0.key.description == server.address }.map(\.value)
        guard waits.contains(where: { $0 > SentinelRules.reconnectionMilliseconds }) else { return [] }
        let command: String = "SENTINEL SET \(pool.settings.masterName) auth-pass PASSWORD"
        return [.run(command, after: "The sentinels cannot log in either. At each sentinel, run"), "Give all servers that password as masterauth."]
    }
}
