/// Who owns each slot: the master that claims it for itself under the highest epoch.
///
/// Nodes that are cut off go on claiming what they have lost. A failover or a migration brings a new epoch, so an older claim
/// does not win by being heard late or often. CLUSTER ADDSLOTS brings none, and some servers have no epochs: such a claim wins when the nodes agree.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#configuration-epoch
public struct SlotClaims: Sendable {
    private struct Claim: Equatable {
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
        if let former = last[node.id], (former.slots, former.epoch, former.isMaster) == (node.slots, node.epoch, node.isMaster) { return nil }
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
        for slots in node.slots.flatMap(runs) {
            let known = claims[slots.lowerBound]
            guard known.node != index else {
                if node.epoch > known.epoch { set(slots, to: Claim(node: index, epoch: node.epoch)) }
                continue
            }
            guard known.node < 0 || node.epoch > known.epoch || isAgreed else {
                rivals.insert(node.id)
                continue
            }
            if known.node >= 0 { losers.insert(ids[Int(known.node)]) }
            set(slots, to: Claim(node: index, epoch: node.epoch))
            isChanged = true
        }
        guard isChanged else { return nil }
        rivals.formUnion(losers)
        summarize()
        return losers
    }

    /// Divides `slots` into ranges with one claim each, so that thousands of slots are judged at once.
    private func runs(in slots: ClosedRange<Int>) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        var slot = slots.lowerBound
        while slot <= slots.upperBound {
            let first = slot
            let claim = claims[first]
            while slot <= slots.upperBound, claims[slot] == claim { slot += 1 }
            runs.append(first..<slot)
        }
        return runs
    }

    private mutating func set(_ slots: Range<Int>, to claim: Claim) {
        claims.replaceSubrange(slots, with: Array(repeating: claim, count: slots.count))
    }

    /// Forgets what a node has claimed that is there no longer, and never will be. What others have said is heard anew.
    public mutating func forget(_ id: String) {
        last = [:]
        guard let node = ids.firstIndex(of: id) else { return }
        for slot in claims.indices where claims[slot].node == node { claims[slot] = Claim() }
        summarize()
    }

    /// Forgets the claims of one node to some slots.
    public mutating func withdraw(_ slots: [ClosedRange<Int>], of id: String) {
        guard !slots.isEmpty, let node = ids.firstIndex(of: id) else { return }
        for slot in slots.joined() where claims[slot].node == node { claims[slot] = Claim() }
        summarize()
    }

    /// The owners in the order of their first slots, each with its number of slots.
    public private(set) var owners: [(id: String, slotCount: Int)] = []

    public private(set) var ownerIDs: Set<String> = []

    /// All slots as ranges with one owner each; nil for nobody.
    public private(set) var ranges: [(slots: ClosedRange<Int>, owner: String?)] = [(0...(HashSlot.count - 1), nil)]

    /// Brings ``ranges`` and ``owners`` up to date. They are read far more often than slots move.
    private mutating func summarize() {
        ranges = []
        var counts = [Int](repeating: 0, count: ids.count)
        var order: [Int] = []
        var slot = 0
        while slot < HashSlot.count {
            let first = slot
            let node = claims[first].node
            while slot < HashSlot.count, claims[slot].node == node { slot += 1 }
            ranges.append((first...(slot - 1), self[first]))
            guard node >= 0 else { continue }
            if counts[Int(node)] == 0 { order.append(Int(node)) }
            counts[Int(node)] += slot - first
        }
        owners = order.map { (ids[$0], counts[$0]) }
        ownerIDs = Set(owners.map(\.id))
    }

    /// Whether every slot has an owner.
    public var isComplete: Bool { owners.reduce(0) { $0 + $1.slotCount } == HashSlot.count }

    private mutating func index(of id: String) -> Int {
        if let index = ids.firstIndex(of: id) { return index }
        ids.append(id)
        return ids.count - 1
    }
}
