import EventLoop
import Forwarding

/// Passes the watch's instructions to all worker loops, in order.
package protocol RouteSink: AnyObject {
    var loopCount: Int { get }
    /// Makes every loop cut its links to the master of `pool` and then call ``RoutePublisher/loopFenced(_:generation:)``.
    func fence(pool: Int, generation: UInt64)
    /// Lets every loop establish links to the master of `pool`.
    ///
    /// - Parameters:
    ///   - serverName: the master's host as named by the sentinels.
    ///   - serversID: changes when a reload leads the pool to other servers.
    ///   - doubts: for each loop, how many of its doubts were known when this was decided.
    func open(pool: Int, generation: UInt64, to address: SocketAddress, serverName: String, serversID: Int, doubts: [Int])
    /// Lets every loop connect to a replica of `pool` that is being promoted, and send it nothing yet.
    func prepare(pool: Int, for address: SocketAddress, serverName: String)
    /// Makes every loop keep its links to the master of `pool` but send nothing.
    func suspend(pool: Int, _ reason: Hold)
}
