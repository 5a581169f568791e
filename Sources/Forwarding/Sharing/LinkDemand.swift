/// The states in which idle links are kept ready for clients that need their own, and how many links of each.
///
/// A state has none until a client needs one. It begins with a few and gets twice as many each time that none was left, so that an idle server,
/// or one client in an unusual database, does not cost a dozen connections.
public struct LinkDemand {
    /// How many states are remembered.
    private static let statesMax = 3
    private static let countAtFirst = 2
    private static let countMax = 1 << 10

    /// Latest first.
    private var wanted: [(state: SessionState, count: Int)] = []

    public init() {}

    public var isEmpty: Bool { wanted.isEmpty }

    /// Notes that clients need links with `state`.
    public mutating func expect(_ state: SessionState) {
        // Links of a client's own user would serve that client only.
        guard state.identity <= 0, wanted.first?.state.agrees(with: state) != true else { return }
        let former = wanted.firstIndex { $0.state.agrees(with: state) }.map { wanted.remove(at: $0) }
        wanted.insert((state.shared, former?.count ?? Self.countAtFirst), at: 0)
        if wanted.count > Self.statesMax { wanted.removeLast() }
    }

    /// Keeps one link with `state`, unless others are kept: for the pool's own questions, and to show that the server answers.
    public mutating func keepOne(_ state: SessionState) { if wanted.isEmpty, state.identity <= 0 { wanted.append((state.shared, 1)) } }

    /// Notes that a client needed a link with `state`, and that there was none.
    public mutating func wasShort(of state: SessionState) {
        guard let index = wanted.firstIndex(where: { $0.state.agrees(with: state) }) else { return }
        wanted[index].count = min(wanted[index].count * 2, Self.countMax)
    }

    /// Returns how many links with `state` should be idle, if at most `most` of one kind are.
    public func count(of state: SessionState, most: Int) -> Int {
        min(most, wanted.first { $0.state.agrees(with: state) }?.count ?? 0)
    }

    public func first(where condition: (SessionState) -> Bool) -> SessionState? { wanted.first { condition($0.state) }?.state }

    /// Keeps no more links with `state`, because the server refuses it.
    public mutating func forget(_ state: SessionState) { wanted.removeAll { $0.state.agrees(with: state) } }
}
