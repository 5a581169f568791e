/// A client as listed on the status page.
package struct ClientFacts: Sendable, Equatable {
    package var front: String
    package var address: String
    package var name = ""
    /// The user as which it authenticated with Redis; empty if it did not.
    package var user = ""
    package var database = 0
    /// Time since its last activity.
    package var idleMilliseconds: Int
    package var heldBytes: Int
    package var isWaiting = false

    package init(front: String, address: String, idleMilliseconds: Int, heldBytes: Int) {
        (self.front, self.address, self.idleMilliseconds, self.heldBytes) = (front, address, idleMilliseconds, heldBytes)
    }
}
