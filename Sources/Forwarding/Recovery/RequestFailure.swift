/// Why a request has no reply. It stays a value up to the frontend, because a script can return the words of any error.
public enum RequestFailure: Sendable, Hashable {
    /// It may have run.
    case unknown
    /// It did not run: its link was lost while it was being sent.
    case cutShort
    /// It did not run: there was no master for the hold time.
    case noMasterInPool, noMasterInCluster
    /// It did not run: its master was still loading at the end of the hold time.
    case masterLoading
    /// It did not run: its keys were divided between two masters for the hold time.
    case slotMoves
    /// It did not run: the process has no file for the link that it needs.
    case outOfFiles
    /// It did not run: its client had closed its sending side while it waited, and may have given up.
    case dropped
    /// It did not run: it has waited for as long as its library does by default.
    case abandoned

    public static let lackOfFiles = "the proxy has reached its limit of open files (ulimit -n, LimitNOFILE)"

    /// The error for a Redis client. Its first word is meant for programs.
    public var reply: [UInt8] {
        let cause =
            switch self {
            case .unknown: "UNKNOWN the link to the master was lost before the reply came"
            case .cutShort: "NOMASTER the link to the master was lost while the command was being sent"
            case .noMasterInPool: "NOMASTER the pool of this command has no master"
            case .noMasterInCluster: "NOMASTER a part of the cluster has no master"
            case .masterLoading: "NOMASTER the master is loading its data"
            case .slotMoves: "NOMASTER the slot of these keys is still moving to another master"
            case .outOfFiles: "NOMASTER \(Self.lackOfFiles)"
            case .dropped: "NOMASTER the client closed its sending side while the command waited, so it was dropped"
            case .abandoned: "NOMASTER there was no master within the default timeout of this library (if yours is longer, set failover.hold)"
            }
        return Array("-\(cause); the command \(self == .unknown ? "may have been" : "was not") executed\r\n".utf8)
    }
}
