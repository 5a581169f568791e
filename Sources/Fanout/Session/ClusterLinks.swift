import Forwarding
import Routing

/// What a ``ClusterSession`` needs of the links to the nodes. Nothing here may call the session back at once.
public protocol ClusterLinks: AnyObject {
    /// Returns whether requests can be sent to `node` now. If not, ``ClusterSession/linksChanged(now:)`` tells when they may be.
    func canSend(to node: ClusterMap.Node) -> Bool
    /// Returns whether there is memory for the copies that sending a request makes. If not, the session is pumped again soon.
    func mayCopy(byteCount: Int, to node: ClusterMap.Node) -> Bool
    /// Whether a request waits for that memory, while its master is there.
    var awaitsCopies: Bool { get }
    /// Returns whether all subscribers hear what is published at `node` now. If not, the session is pumped when they do.
    func mayPublish(at node: ClusterMap.Node) -> Bool
    /// Returns the error with which `node` refuses links for this client; nil if it does not.
    func refusal(by node: ClusterMap.Node) -> [UInt8]?
    /// Returns whether `node` is there, as far as is known.
    func isServing(_ node: ClusterMap.Node) -> Bool
    /// Whether replies stay at a node until a client has read earlier ones.
    var awaitsSlowReader: Bool { get }
    /// Returns the policy for requests to `pool`, or to any for nil.
    func recovery(ofPool pool: Int?) -> RecoveryPolicy
    /// Returns whether the caller of a write has given up after this wait. A transaction has no `request`.
    func isAbandoned(_ request: [UInt8], afterMilliseconds waited: Int) -> Bool
    /// Returns the client's unanswered requests at `node`, one after the other.
    func requestsInFlight(at node: ClusterMap.Node) -> [UInt8]
    /// Returns whether the outage of the master `node` has outlasted the hold.
    func isGivenUp(_ node: ClusterMap.Node) -> Bool
    /// Returns whether that holds for any shard of `pool`, or for slots without an owner.
    func hasGivenUpShard(inPool pool: Int) -> Bool
    /// Returns whether the master of the pool `node` is loading its data.
    func isLoading(_ node: ClusterMap.Node) -> Bool
    /// Whether the limit of open files denies links.
    var isOutOfFiles: Bool { get }
    /// Returns a number that changes when the link to `node` is another one.
    func linkNumber(of node: ClusterMap.Node) -> Int
    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: ClusterMap.Node)
    /// Whether any client runs MONITOR.
    var isMonitored: Bool { get }
    /// Returns whether the client has written to `node`, over whatever links.
    func hasWritten(to node: ClusterMap.Node) -> Bool
    /// Returns whether the link to `node` has nothing in flight, not even a part of a message.
    func isBetweenReplies(_ node: ClusterMap.Node) -> Bool
    /// Sends a WAIT or WAITAOF that covers the client's writes. The link must be between replies.
    func sendWait(_ request: [UInt8], to node: ClusterMap.Node)
    /// Sends `count` whole requests to another pool as well, whose replies nobody gets.
    ///
    /// - Parameter comparison: gets the reply to the only request; nil if nobody does.
    func mirror(
        _ requests: UnsafeRawBufferPointer, count: Int, of sender: MirrorCopy.Sender, to pool: ClusterMap.Node, _ comparison: ReplyComparison?)
    /// Returns what compares the replies to the command `name` with those of the mirror `pool`; nil if they say nothing.
    func comparison(of name: Span<UInt8>, at pool: ClusterMap.Node) -> ReplyComparison?
    /// Counts what has become of a request, or of a part of one, that its node has not answered.
    func count(_ verdict: ReturnedRequest)
    /// A request, or a part of one, is given up because its master is gone.
    func foundNoMaster(for request: [UInt8], isPart: Bool)
    /// `node` has refused a database or an option that the client was told it has.
    func setupWasRefused(by node: ClusterMap.Node)
    /// `node` has answered an EXEC with a result.
    func transactionRan(at node: ClusterMap.Node)
    /// The next requests, and all until the session is idle, need links that nobody else uses.
    func useOwnLinks()
    /// Prepares for a read that may have caused the loss of its link. Returns false if it must not run at `node`.
    ///
    /// - Parameter node: nil if replicas may answer it, and so stand in for any server that is lost.
    func prepareRerun(of request: [UInt8], at node: ClusterMap.Node?) -> Bool
    /// `node` has queued a command and discarded it.
    func trialPassed(at node: ClusterMap.Node)
    /// Returns whether it can be relied on to do so again, so that a trial may share a link.
    func sharesTrials(at node: ClusterMap.Node) -> Bool
    /// Whether a scan whose key has moved begins again, instead of failing.
    var restartsScans: Bool { get }
    /// Returns whether a transaction with keys of several slots of a cluster runs as one for each slot.
    func splitsTransactions(inPool pool: Int) -> Bool
    /// Whether a MULTI or WATCH within a transaction aborts it, as it does since Valkey 8.
    var abortsNestedTransactions: Bool { get }
    /// Whether the servers write a score with as few digits as tell it, as they do since Redis 7.2; nil if that is not known.
    var writesShortScores: Bool? { get }
    /// Whether CONFIG GET takes several patterns, as it does since Redis 7.
    var takesSeveralPatterns: Bool { get }
    /// `node` was not there when the others were given a script.
    func missedScript(_ node: ClusterMap.Node)
    /// A node has refused a command for a slot that the map gives it.
    func mapIsDoubted(by node: ClusterMap.Node)
    /// Calls `done` once the session has a map with all that has happened to the slots until now.
    func checkMap(ofPool pool: Int, _ done: @escaping () -> Void)
    /// Whether the client's reads may go to other links than its writes.
    var mayAskReplicas: Bool { get }
    /// Returns the servers that may answer reads in place of `master`; nil if there is no such rule.
    func readServers(of master: ClusterMap.Node) -> ReadServers?
    /// Returns what decides which reads `replica` may answer for `master`; nil if it may answer all.
    func readCheck(at replica: ClusterMap.Node, of master: ClusterMap.Node) -> ReadCheck?
    /// Returns the next number each time, so that clients spread over the replicas of `master`.
    func nextTurn(at master: ClusterMap.Node) -> Int
}

/// Gets the answers of a ``ClusterSession``: one for each request, in the order sent. Nothing here may call the session back at once.
public protocol ClusterAnswers: AnyObject {
    /// The last request runs in `pool`, a cluster behind routes.
    func lastRequestRuns(inPool pool: Int)
    /// Takes the next part of a reply.
    func answer(_ bytes: UnsafeRawBufferPointer)
    /// The reply is complete, or there is none because of `failure`.
    func answerEnded(_ failure: RequestFailure?)
    /// Takes the bytes from `start` on, in which a reply ends at each of `ends`.
    func answer(_ bytes: UnsafeRawBufferPointer, from start: Int, ends: ArraySlice<Int>)
    /// Takes a message that answers nothing, between two replies.
    func push(_ message: UnsafeRawBufferPointer)
    /// The rest of a reply is lost. Returns whether the client can forget its beginning; otherwise it is disconnected.
    func retractAnswer() -> Bool
}
