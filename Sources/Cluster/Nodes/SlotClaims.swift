import Routing

/// Who owns each slot: the master that claims it for itself under the highest epoch.
///
/// Nodes that are cut off go on claiming what they have lost. A failover or a migration brings a new epoch, so an older claim
/// does not win by being heard late or often. CLUSTER ADDSLOTS brings none, and some servers have no epochs: such a claim wins when the nodes agree.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#configuration-epoch
public struct SlotClaims: Sendable {
    private struct Claim {
        /// Index into ``ids``; -1 for nobody.
        var node: Int32 = -1
        var epoch: UInt64 = 0
    }

    private var claims = [Claim](repeating: Claim(), count: HashSlot.count)
    private var ids: [String] = []
    /// What each node said last. Most reports bring nothing new.
    private var last: [String: ClusterReport.Node] = [:]

    /// The nodes that may claim slots of another owner.
    private var rivals: Set<String> = []

    public init() {}

    /// The id of the node that owns `slot`; nil for nobody.
    public subscript(slot: Int) -> String? { claims[slot].node < 0 ? nil : ids[Int(claims[slot].node)] }

    /// Notes what `node` claims for itself. Returns the ids of the owners that have lost a slot by it; nil if nothing changed.
    public mutating func heard(_ node: ClusterReport.Node) -> Set<String>? {
        guard last[node.id] != node else { return nil }
        last[node.id] = node
        return assignSlots(to: node, isAgreed: false)
    }

    /// Gives `node` its slots whatever its epoch, if the cluster agrees. Returns the same as ``heard(_:)``.
    ///
    /// - Parameter reports: the last report of every node that answers.
    public mutating func heardAgreement(on node: ClusterReport.Node, in reports: @autoclosure () -> [ClusterReport]) -> Set<String>? {
        guard rivals.contains(node.id) else { return nil }
        let reports = reports()
        guard reports.allSatisfy({ $0.nodes.contains { $0.id == node.id && $0.slots == node.slots } }) else { return nil }
        // The nodes that answer may be a minority that has missed a failover. Owners that the cluster has forgotten have no vote.
        let members = Set(reports.flatMap(\.nodes).map(\.id))
        let voters = owners.map(\.id).filter(members.contains)
        let votes = voters.count { id in reports.contains { $0.myself?.id == id } }
        guard voters.isEmpty || 2 * votes > voters.count || node.slots.joined().allSatisfy({ claims[$0].epoch <= node.epoch }) else { return nil }
        // A former owner that returns with its higher epoch is heard anew.
        last = [:]
        return assignSlots(to: node, isAgreed: true)
    }

    private mutating func assignSlots(to node: ClusterReport.Node, isAgreed: Bool) -> Set<String>? {
        rivals.remove(node.id)
        guard node.isMaster, !node.slots.isEmpty else { return nil }
        let index = Int32(index(of: node.id))
        var losers: Set<String> = []
        var isChanged = false
        for slot in node.slots.joined() {
            let known = claims[slot]
            guard known.node != index else {
                claims[slot].epoch = max(known.epoch, node.epoch)
                continue
            }
            guard known.node < 0 || node.epoch > known.epoch || isAgreed else {
                rivals.insert(node.id)
                continue
            }
            if known.node >= 0 { losers.insert(ids[Int(known.node)]) }
            claims[slot] = Claim(node: index, epoch: node.epoch)
            isChanged = true
        }
        guard isChanged else { return nil }
        rivals.formUnion(losers)
        owners = counted()
        return losers
    }

    /// Forgets what a node has claimed that is there no longer, and never will be. What others have said is heard anew.
    public mutating func forget(_ id: String) {
        last = [:]
        guard let node = ids.firstIndex(of: id) else { return }
        for slot in claims.indices where claims[slot].node == node { claims[slot] = Claim() }
        owners = counted()
    }

    /// Forgets the claims of one node to some slots.
    public mutating func withdraw(_ slots: [ClosedRange<Int>], of id: String) {
        guard !slots.isEmpty, let node = ids.firstIndex(of: id) else { return }
        for slot in slots.joined() where claims[slot].node == node { claims[slot] = Claim() }
        owners = counted()
    }

    /// The owners in the order of their first slots, each with its number of slots.
    public private(set) var owners: [(id: String, slotCount: Int)] = []

    private func counted() -> [(id: String, slotCount: Int)] {
        var counts = [Int](repeating: 0, count: ids.count)
        var order: [Int] = []
        for claim in claims where claim.node >= 0 {
            if counts[Int(claim.node)] == 0 { order.append(Int(claim.node)) }
            counts[Int(claim.node)] += 1
        }
        return order.map { (ids[$0], counts[$0]) }
    }

    /// All slots as ranges with one owner each; nil for nobody.
    public var ranges: [(slots: ClosedRange<Int>, owner: String?)] {
        var ranges: [(slots: ClosedRange<Int>, owner: String?)] = []
        var first = 0
        for slot in claims.indices where slot + 1 == claims.count || claims[slot + 1].node != claims[slot].node {
            ranges.append((first...slot, self[slot]))
            first = slot + 1
        }
        return ranges
    }

    /// Whether every slot has an owner.
    public var isComplete: Bool { owners.reduce(0) { $0 + $1.slotCount } == HashSlot.count }

    private mutating func index(of id: String) -> Int {
        if let index = ids.firstIndex(of: id) { return index }
        ids.append(id)
        return ids.count - 1
    }
}
