import Bytes
import RESP
import Routing

/// DBSIZE, RANDOMKEY, FLUSHDB or FLUSHALL on standalone servers. Their masters have other keys too, so all keys are scanned: in pages, between
/// which a master serves its other clients.
///
///     a page ──the cursor is not 0──▶ the next page
///        └──it is──▶ the next server, or the reply
struct KeyspaceSweep {
    enum Step: Equatable {
        case nextPage
        case reply([UInt8])
    }

    /// Each SCAN looks at about 1,000 keys.
    static let scansPerPage = 20
    private static let start = Array("0".utf8)

    let request: [UInt8]
    private let words: [[UInt8]]
    private let command: StandaloneCommand?
    private var servers: [(server: StandaloneServer, slot: Int)]
    private var cursor = start
    private var link: (node: ClusterMap.Node, number: Int)?
    private var countAtFormerServers: Int64 = 0
    private var count: Int64 = 0
    private(set) var mayHaveRemovedKeys = false

    init(_ request: Span<UInt8>, of servers: [StandaloneServer], slots: [Int]) {
        self.request = [UInt8](request)
        self.servers = zip(servers, slots).map { ($0, $1) }
        words = RequestArguments.all(of: request)
        command = words.first.flatMap { StandaloneCommand($0.span) }
    }

    var slot: Int { servers[0].slot }

    /// Returns the next page's request. Another link may lead to another master, to which the cursor means nothing.
    mutating func page(inDatabase database: Int, over next: (node: ClusterMap.Node, number: Int)) -> ServerRequest {
        if link.map({ $0 != next }) == true {
            cursor = Self.start
            count = 0
        }
        link = next
        let isRead = command != .flush
        let call = ScriptCall(server: servers[0].server, database: database)
        return ServerRequest(call.page(of: words, at: cursor, isRead: isRead), standsForRead: isRead)
    }

    mutating func pageWasAnswered(_ reply: [UInt8]) -> Step {
        guard let parts = ReplyValue(reply.span)?.elements, parts.count == 2, case .bulkString(let next) = parts[0] else {
            return .reply(reply)
        }
        let result = Array(ReplyMerge.elements(reply)[1])
        if case .bulkString = parts[1] { return .reply(result) }
        if case .integer(let counted) = parts[1] { count &+= counted }
        mayHaveRemovedKeys = command == .flush
        cursor = next
        guard cursor == Self.start else { return .nextPage }
        countAtFormerServers &+= exchange(&count, with: 0)
        guard servers.count > 1 else { return .reply(command == .size ? Array(":\(countAtFormerServers)\r\n".utf8) : result) }
        servers.removeFirst()
        return .nextPage
    }
}
