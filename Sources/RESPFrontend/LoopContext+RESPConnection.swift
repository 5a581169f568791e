import EventLoop
import Forwarding
import Upstream

extension LoopContext {
    /// Creates the connection of an accepted RESP client.
    ///
    /// - Parameter service: index into the loop's services.
    package func respConnection(_ accepted: AcceptedSocket, service: Int, _ owner: RequestLedger.Owner) -> any FrontConnection {
        let connection = RESPConnection(self, service, owner)
        connection.attach(accepted.socket(on: loop, delegate: connection))
        return connection
    }
}
