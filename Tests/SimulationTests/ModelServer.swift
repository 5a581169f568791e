import Bytes
import RESP

/// The parts of a Redis server that matter for a failover: lists, transactions, watched keys, roles, and a log that replicas copy
/// with a delay.
final class ModelServer {
    enum Role { case master, replica, dead }

    /// The state of a connection on the server.
    struct Session {
        var queue: [[String]]?
        var isWatching = false
        var isDirty = false
        /// Whether a command of the transaction was refused.
        var hasFailed = false
        var watched: Set<String> = []
    }

    let index: Int
    var role = Role.replica
    /// All writes in order, which replicas copy.
    private(set) var log: [(key: String, id: String)] = []
    private(set) var sessions: [Int: Session] = [:]
    private unowned let world: FailoverSimulation

    init(_ index: Int, _ world: FailoverSimulation) {
        self.index = index
        self.world = world
    }

    func length(_ key: String) -> Int { log.count { $0.key == key } }

    /// Copies up to `count` writes from `master`. Where the histories differ, the master's replaces this one.
    func follow(_ master: ModelServer, count: Int) {
        let shared = zip(log, master.log).prefix { $0.0.id == $0.1.id }.count
        log = Array(log[..<shared]) + master.log[shared...].prefix(count)
        if shared < log.count { for link in sessions.keys { sessions[link]?.isDirty = true } }
    }

    func restart() {
        sessions = [:]
        log = []
    }

    func forget(_ link: Int) { sessions[link] = nil }

    /// Runs one request of a link and returns the reply.
    func run(_ words: [String], link: Int) -> String {
        var session = sessions[link] ?? Session()
        defer { sessions[link] = session }
        let name = words[0].uppercased()
        if session.queue != nil, !["EXEC", "DISCARD", "MULTI", "WATCH"].contains(name) {
            if role == .replica, name == "RPUSH" || name == "EVAL" {
                session.hasFailed = true
                return Self.readOnly
            }
            session.queue?.append(words)
            return "+QUEUED\r\n"
        }
        switch name {
        case "MULTI":
            session.queue = []
            return "+OK\r\n"
        case "DISCARD":
            session = Session()
            return "+OK\r\n"
        case "WATCH":
            session.isWatching = true
            session.watched.formUnion(words[1...])
            return "+OK\r\n"
        case "UNWATCH":
            session.isWatching = false
            session.isDirty = false
            session.watched = []
            return "+OK\r\n"
        case "EXEC":
            guard let queue = session.queue else { return "-ERR EXEC without MULTI\r\n" }
            let (wasWatching, isDirty, hasFailed) = (session.isWatching, session.isDirty, session.hasFailed)
            session = Session()
            if role == .replica || hasFailed { return "-EXECABORT Transaction discarded because of previous errors.\r\n" }
            if isDirty { return "*-1\r\n" }
            let replies = queue.map { runOne($0, link: link, isInTransaction: true, wasWatching: wasWatching, &session) }
            return "*\(replies.count)\r\n" + replies.joined()
        default: return runOne(words, link: link, isInTransaction: false, wasWatching: false, &session)
        }
    }

    private static let readOnly = "-READONLY You can't write against a read only replica.\r\n"

    private func runOne(_ words: [String], link: Int, isInTransaction: Bool, wasWatching: Bool, _ session: inout Session) -> String {
        switch words[0].uppercased() {
        case "RPUSH", "EVAL":
            guard role == .master else { return Self.readOnly }
            let (key, id) = (words[words.count - 2], words[words.count - 1])
            log.append((key, id))
            for other in sessions.keys where other != link && sessions[other]?.watched.contains(key) == true { sessions[other]?.isDirty = true }
            world.executed(id, on: self, link: link, isInTransaction: isInTransaction, wasWatching: wasWatching)
            return ":\(length(key))\r\n"
        case "LLEN", "EVAL_RO": return ":\(length(words[words.count - 1]))\r\n"
        default: return "+OK\r\n"
        }
    }
}

/// A connection from the proxy to a server, with the bytes in transit in both directions.
final class ModelLink {
    let id: Int
    let server: ModelServer
    /// Bytes passed to the link but not yet to the kernel.
    var unsent: [UInt8] = []
    /// Bytes in the kernel or at the server that have not been processed yet.
    var handedOver: [UInt8] = []
    var replies: [UInt8] = []
    var isOpen = true

    init(_ id: Int, _ server: ModelServer) {
        self.id = id
        self.server = server
    }

    /// Runs the next complete request. Returns false if there is none.
    func serve() -> Bool {
        var scanner = RequestScanner()
        guard server.role != .dead, case .complete(let frame) = scanner.scan(handedOver.span, limits: RESPLimits()) else { return false }
        let words = RequestArguments.all(of: handedOver.span.extracting(0..<frame.byteCount)).map { String(decoding: $0, as: UTF8.self) }
        handedOver.removeFirst(frame.byteCount)
        replies += Array(server.run(words, link: id).utf8)
        return true
    }
}
