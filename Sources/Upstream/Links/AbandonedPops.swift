import Forwarding

/// The trials of pops (``PopTrial``) on one link whose clients have left.
///
/// A paused server cancels the pop of a client that closes its connection. On a shared link the pop runs after the pause, so its job is put back.
final class AbandonedPops {
    private var awaited: [RequestLedger.Owner: (pop: [UInt8], lateAt: Int, replies: [UInt8])] = [:]
    /// In the order of the pops.
    private var pushes: [[[UInt8]]] = []

    /// - Parameter lateAt: a reply before this time shows that the pop would have run on the client's own link too; in monotonic milliseconds.
    func add(_ pop: [UInt8], of owner: RequestLedger.Owner, lateAt: Int) { awaited[owner] = (pop, lateAt, []) }

    /// Takes a part of the replies for `owner`. Returns the transactions that restore the queues once all pops are answered, and nil until then.
    func received(_ bytes: UnsafeRawBufferPointer, isLast: Bool, for owner: RequestLedger.Owner, now: Int) -> [[[UInt8]]]? {
        awaited[owner]?.replies.append(contentsOf: bytes)
        guard isLast, let answered = awaited.removeValue(forKey: owner) else { return nil }
        if now >= answered.lateAt, let push = PopTrial.undoing(answered.pop, after: answered.replies) {
            pushes.append(push)
        }
        return awaited.isEmpty ? pushes.reversed() : nil
    }
}
