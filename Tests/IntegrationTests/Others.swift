import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP

/// Other clients at work until ``stop()``: they send one command after another.
///
/// They run in a thread of their own, so that the test never delays them.
final class Others: @unchecked Sendable {
    private let lock = NSLock()
    private let ended = DispatchSemaphore(value: 0)
    private var isStopping = false
    private var count = 0
    private var failure: (any Error)?
    private let clients: [RESPClient]

    init(_ clients: [RESPClient]) {
        self.clients = clients
        Thread.detachNewThread { [self] in
            defer { ended.signal() }
            while !lock.withLock({ isStopping }) {
                for client in self.clients {
                    do {
                        guard case .integer = try client.command("INCR", "counter") else { throw IOError("INCR", detail: "a wrong reply") }
                    } catch { return lock.withLock { failure = error } }
                    lock.withLock { count += 1 }
                }
                usleep(200)
            }
        }
    }

    /// Waits until `number` more commands have been answered.
    func await(_ number: Int) throws {
        let goal = lock.withLock { count } + number
        try Patience.wait("\(number) replies to other clients") { lock.withLock { count >= goal || failure != nil } }
        if let failure = lock.withLock({ failure }) { throw failure }
    }

    /// Ends the work, and throws if a command has failed.
    func stop() throws {
        lock.withLock { isStopping = true }
        ended.wait()
        if let failure { throw failure }
    }
}
