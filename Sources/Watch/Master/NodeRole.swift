/// What the links to one server of a pool are for.
package enum NodeRole: Sendable {
    case master
    /// A replica that answers reads.
    case replica
    /// A replica of a Redis Cluster, for the commands that every node must get, such as CONFIG SET and ACL SETUSER.
    case standby
}
