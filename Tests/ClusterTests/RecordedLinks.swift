import Cluster

/// Links to nodes that are always there and answer when the test says so.
final class RecordedLinks: ClusterLinks {
    var sent: [Int: String] = [:]
    var answers = ""
    /// Nodes whose links take nothing.
    var closed: Set<Int> = []

    func canSend(to node: Int) -> Bool { !closed.contains(node) }
    func isServing(_ node: Int) -> Bool { true }
    func linkNumber(of node: Int) -> Int { 1 }
    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: Int) { sent[node, default: ""] += String(decoding: requests, as: UTF8.self) }
    func answer(_ bytes: UnsafeRawBufferPointer) { answers += String(decoding: bytes, as: UTF8.self) }
    func answerIsLost() { answers += "(lost)" }
    func mapIsDoubted() {}
}
