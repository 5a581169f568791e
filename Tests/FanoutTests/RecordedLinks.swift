import Fanout
import Forwarding
import Routing

/// Takes the answers of a session as a Redis client gets them.
protocol AnswersAsBytes: ClusterAnswers {}

extension AnswersAsBytes {
    func answerEnded(_ failure: RequestFailure?) { failure?.reply.withUnsafeBytes { answer($0) } }
    func lastRequestRuns(inPool pool: Int) {}
    func push(_ message: UnsafeRawBufferPointer) { answer(message) }

    func answer(_ bytes: UnsafeRawBufferPointer, from start: Int, ends: ArraySlice<Int>) {
        answer(UnsafeRawBufferPointer(rebasing: bytes[start..<(ends.last ?? start)]))
    }
}

extension ClusterSession {
    convenience init(_ links: any ClusterLinks, _ answers: any ClusterAnswers, _ cluster: ClusterMap) { self.init(links, answers, ShardMap(cluster)) }
    func mapChanged(_ cluster: ClusterMap, now: Int) { mapChanged(ShardMap(cluster), now: now) }

    func submit(_ request: [UInt8], _ options: SubmitOptions = SubmitOptions(), now: Int) {
        if let known = Request(in: request.span, .standard) { submit(request.span, known, options, now: now) }
    }
}

/// Links to nodes that are always there and answer when the test says so.
final class RecordedLinks: ClusterLinks, AnswersAsBytes {
    var sent: [Int: String] = [:]
    var answers = ""
    /// Nodes whose links take nothing.
    var closed: Set<Int> = []
    /// What each mirror has got, by its pool and the sender's database, and the number of requests in all of it.
    var mirrored: [[Int]: String] = [:]
    var mirroredCount = 0

    func mirror(
        _ requests: UnsafeRawBufferPointer, count: Int, of sender: MirrorCopy.Sender, to pool: ClusterMap.Node, _ comparison: ReplyComparison?
    ) {
        mirrored[[pool, sender.database], default: ""] += String(decoding: requests, as: UTF8.self)
        mirroredCount += count
    }

    func mayCopy(byteCount: Int, to node: ClusterMap.Node) -> Bool { true }
    var awaitsCopies: Bool { false }
    func canSend(to node: Int) -> Bool { !closed.contains(node) }
    func recovery(ofPool pool: Int?) -> RecoveryPolicy { RecoveryPolicy(holdMilliseconds: 1000) }
    func isLoading(_ node: Int) -> Bool { false }
    func isServing(_ node: Int) -> Bool { true }
    var awaitsSlowReader = false
    func linkNumber(of node: Int) -> Int { 1 }
    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: Int) { sent[node, default: ""] += String(decoding: requests, as: UTF8.self) }
    func answer(_ bytes: UnsafeRawBufferPointer) { answers += String(decoding: bytes, as: UTF8.self) }
    func retractAnswer() -> Bool { true }
    func mapIsDoubted(by node: ClusterMap.Node) {}
    func checkMap(ofPool pool: Int, _ done: @escaping () -> Void) {}
}

/// What most tests do not need.
extension ClusterLinks {
    var isMonitored: Bool { false }
    var isOutOfFiles: Bool { false }
    func isAbandoned(_ request: [UInt8], afterMilliseconds waited: Int) -> Bool { false }
    func requestsInFlight(at node: ClusterMap.Node) -> [UInt8] { [] }
    func mayPublish(at node: ClusterMap.Node) -> Bool { true }
    func isGivenUp(_ node: ClusterMap.Node) -> Bool { false }
    func hasGivenUpShard(inPool pool: Int) -> Bool { false }
    var restartsScans: Bool { false }
    func splitsTransactions(inPool pool: Int) -> Bool { false }
    var abortsNestedTransactions: Bool { false }
    var writesShortScores: Bool? { nil }
    var takesSeveralPatterns: Bool { true }
    func useOwnLinks() {}
    func setupWasRefused(by node: ClusterMap.Node) {}
    func prepareRerun(of request: [UInt8], at node: ClusterMap.Node?) -> Bool { true }
    func trialPassed(at node: ClusterMap.Node) {}
    func sharesTrials(at node: ClusterMap.Node) -> Bool { false }
    func missedScript(_ node: ClusterMap.Node) {}
    func count(_ verdict: ReturnedRequest) {}
    func foundNoMaster(for request: [UInt8], isPart: Bool) {}
    func transactionRan(at node: ClusterMap.Node) {}
    func refusal(by node: ClusterMap.Node) -> [UInt8]? { nil }
    func hasWritten(to node: ClusterMap.Node) -> Bool { false }
    func isBetweenReplies(_ node: ClusterMap.Node) -> Bool { true }
    func sendWait(_ request: [UInt8], to node: ClusterMap.Node) { request.withUnsafeBytes { send($0, count: 1, to: node) } }
    func mirror(
        _ requests: UnsafeRawBufferPointer, count: Int, of sender: MirrorCopy.Sender, to pool: ClusterMap.Node, _ comparison: ReplyComparison?
    ) {}
    func comparison(of name: Span<UInt8>, at pool: ClusterMap.Node) -> ReplyComparison? { nil }
    var mayAskReplicas: Bool { false }
    func readCheck(at replica: ClusterMap.Node, of master: ClusterMap.Node) -> ReadCheck? { nil }
    func readServers(of master: ClusterMap.Node) -> ReadServers? { nil }
    func nextTurn(at master: ClusterMap.Node) -> Int { 0 }
}
