/// A number that changes whenever a pool's master may lack what was written until then: another server has taken over, or this one has
/// started again. It is the same on all loops.
///
/// A restart ends every link. So it is assumed when a new link settles after a loss, and no older one is left.
struct MasterTerm {
    private var changes: UInt32 = 0
    /// The first loss since a link has settled: when it was, in monotonic milliseconds, and the restarts that were known then.
    private var loss: (at: Int, restarts: UInt32)?

    func number(_ census: ServerCensus) -> UInt32 { changes &+ census.restarts }

    mutating func masterChanged() { (changes, loss) = (changes &+ 1, nil) }

    mutating func linkLost(now: Int, _ census: ServerCensus) { loss = loss ?? (now, census.restarts) }

    /// - Parameter hasLinkFrom: whether another link is open that was opened by that time.
    mutating func linkSettled(_ census: ServerCensus, hasLinkFrom: (Int) -> Bool) {
        guard let loss = loss.take(), !hasLinkFrom(loss.at) else { return }
        census.noteRestart(after: loss.restarts)
    }
}
