import Cluster
import RESP
import Sentinel

/// Asks one node of a cluster for `CLUSTER NODES`, once for the time after which the others take it for dead, and on each connection
/// for the id of its process.
struct ClusterNodeQuestions: ServerQuestions {
    enum Question { case timeout, process, report }
    enum Finding {
        case report(ClusterReport)
        /// The server answers, but cannot be used, with its error text.
        case refused(String)
        /// The same for one that is a node of no cluster.
        case stranger(String)
    }

    /// A node takes about 150 bytes of the report.
    static let replyBytesMax = 8 << 20

    /// The cluster's `cluster-node-timeout` in milliseconds; nil if the node does not tell.
    private(set) var nodeTimeoutMilliseconds: Int?

    /// Its `run_id`; empty if the node does not tell.
    private(set) var processID = ""
    private var isSentinel = false

    func begin(isConnectionNew: Bool) -> [(Question, command: [String])] {
        let report = (Question.report, command: ["CLUSTER", "NODES"])
        guard isConnectionNew else { return [report] }
        let timeout = (Question.timeout, command: ["CONFIG", "GET", "cluster-node-timeout"])
        return (nodeTimeoutMilliseconds == nil ? [timeout] : []) + [(.process, ["INFO", "server"]), report]
    }

    mutating func received(_ reply: ReplyValue, to question: Question) -> Step {
        if question == .timeout {
            nodeTimeoutMilliseconds = reply.elements?.last?.text.flatMap { Int($0) }
            return .wait
        }
        if question == .process {
            processID = reply.text?.split(whereSeparator: \.isNewline).first { $0.hasPrefix("run_id:") }.map(String.init) ?? ""
            isSentinel = reply.text?.contains("_mode:sentinel") == true
            return .wait
        }
        if isSentinel { return .found(.stranger(TroubleCause.sentinelAsServer)) }
        if let report = reply.text.flatMap({ ClusterReport($0) }) { return .found(.report(report)) }
        if case .error(let text) = reply { return .found(text.contains("cluster support disabled") ? .stranger(text) : .refused(text)) }
        return .found(.refused("unreadable answer to CLUSTER NODES"))
    }

    /// The connection stays, because nodes are asked so often that new ones would be a burden to the server.
    func passwordRefused(_ text: String) -> Step { .found(.refused(text)) }
}
