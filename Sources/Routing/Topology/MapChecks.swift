/// Those who wait until some nodes have each answered a question that was asked after they began to wait.
public struct MapChecks<Node: Hashable> {
    private var checks: [(answersLeft: [Node: Int], done: () -> Void)] = []

    public init() {}

    /// - Parameter isAsked: whether a node has an earlier question to answer, which proves nothing.
    public mutating func add(_ nodes: [Node], isAsked: (Node) -> Bool, _ done: @escaping () -> Void) {
        checks.append((Dictionary(nodes.map { ($0, isAsked($0) ? 2 : 1) }, uniquingKeysWith: max), done))
        finish()
    }

    public func awaits(_ node: Node) -> Bool { checks.contains { $0.answersLeft[node] != nil } }

    /// - Parameter isLost: whether it does not answer, and is waited for no longer.
    public mutating func heard(_ node: Node, isLost: Bool) {
        for index in checks.indices { checks[index].answersLeft[node] = checks[index].answersLeft[node] == 2 && !isLost ? 1 : nil }
        finish()
    }

    private mutating func finish() {
        for check in checks where check.answersLeft.isEmpty { check.done() }
        checks.removeAll { $0.answersLeft.isEmpty }
    }
}
