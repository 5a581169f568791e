import Durability
import Observability

/// Messages from a worker loop to the control loop. Each call returns at once; messages arrive in the order sent.
protocol ControlEvents: Sendable {
    /// The loop serves clients with a pool's master in this generation of its route; nil if it does not.
    func loop(_ loop: Int, serves pool: Int, generation: UInt64?)
    /// The loop stalled for this long. `doubts` is how often it has doubted each pool's master. Those that must be confirmed get
    /// nothing more from it.
    func loop(_ loop: Int, sleptFor milliseconds: Int, doubts: [Int])
    /// The loop received a reply that no usable master gives, and stopped sending to this one. It has done so `count` times.
    func loop(_ loop: Int, doubtedMasterOf pool: Int, count: Int)
    /// The same because a new link seems to have reached a master that has restarted.
    func loop(_ loop: Int, suspectsRestartOf pool: Int, doubtCount: Int)
    func loop(_ loop: Int, asks request: ConfirmationRequest, aboutMasterOf pool: Int)
    /// The loop has no client, no link and no timer. Its counters stay as they are until it wakes.
    func loop(_ loop: Int, isDormantWith counters: LoopCounters)
    /// The loop serves nobody until ``Worker/woke()``.
    func loopWakes(_ loop: Int)
    /// A link to the master was lost, or could not be opened.
    func linkFailed(toMasterOf pool: Int)
    /// Asks the masters of a cluster now. `done` is called on the control loop, after a new map has been sent to the workers.
    func checkMap(of pool: Int, _ done: @escaping @Sendable () -> Void)
    /// The master refuses the proxy's password on a link for clients, with this error text; nil once it accepts it again.
    func linksRefused(byMasterOf pool: Int, _ words: String?)
    func clientGotCrossSlot(at pool: Int)
}
