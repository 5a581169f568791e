import RESP
import Routing
import Servers

/// What a server has answered in one round of its observer. Only the fields of the round's topics are filled.
package struct ServerReport {
    package struct Topics: OptionSet, Hashable {
        package let rawValue: Int

        package init(rawValue: Int) { self.rawValue = rawValue }

        package static let role = Topics(rawValue: 1 << 0)
        /// A PING in this very round. Otherwise ``ServerReport/condition`` may be a second old.
        static let condition = Topics(rawValue: 1 << 1)
        /// The sections `replication` and `persistence` of INFO.
        static let replication = Topics(rawValue: 1 << 2)
        /// The sections `server` and `replication`.
        static let process = Topics(rawValue: 1 << 6)
        /// All default sections of INFO.
        package static let information: Topics = [.replication, .process, Topics(rawValue: 1 << 3)]
        static let slowLog = Topics(rawValue: 1 << 4)
        static let clusterNodes = Topics(rawValue: 1 << 5)
    }

    var topics: Topics = []
    /// When the round began, in monotonic milliseconds.
    var askedAt = 0
    /// When the round ended, in milliseconds since 1970.
    var receivedAt = 0
    /// Reports with the same number come from the same connection, and so from the same process.
    package var connectionNumber = 0
    package var condition = ServerHealth.Condition.working
    var role = ServerRole.refused("no answer")
    /// The reply to ROLE itself, which a server gives even if it runs no other commands.
    package var roleReply: ReplyValue?
    package var information = ServerInformation()
    var slowLog: ReplyValue?
    var clusterNodes: ReplyValue?
    var cluster: ClusterReport?
    /// What stays the same on a connection; nil if the server does not tell.
    var identity: ServerInformation.Identity?
    var nodeTimeoutMilliseconds: Int?
}
