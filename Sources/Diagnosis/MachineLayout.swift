import Servers

/// Which members of a pool share a machine, as far as their addresses tell.
struct MachineLayout {
    /// The addresses of the members, by the names of their machines.
    private(set) var members: [String: Set<String>] = [:]
    /// Why more members may share a machine than the addresses show; nil if nothing suggests so.
    let doubt: String?

    init(_ pool: PoolEvidence) {
        let addresses = pool.servers.map(\.address) + pool.sentinels.filter { $0.report != nil }.map(\.address)
        for address in addresses {
            if let machine = pool.machines[address] { members[machine, default: []].insert(address) }
        }
        let areNamedAsPods = addresses.contains { $0.split { $0 == "." || $0 == ":" }.contains("svc") }
        if let unplaced = addresses.first(where: { pool.machines[$0] == nil }) {
            doubt = "the address of \(unplaced) does not tell its machine"
        } else if members.count == 1 {
            doubt = nil
        } else if areNamedAsPods || pool.servers.contains(where: { $0.vitals?.isContained == true }) {
            doubt = "the servers run in containers, and several may share a machine"
        } else if members[Machine.localName] != nil {
            doubt = "a loopback address does not tell which machine this is"
        } else {
            doubt = members.values.allSatisfy { $0.count == 1 } ? "each member has an address of its own, as pods on one machine would" : nil
        }
    }

    var isOneMachine: Bool { members.count == 1 && doubt == nil }
}
