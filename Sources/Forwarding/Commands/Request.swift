import RESP

/// A whole request, an array of bulk strings, as it was read and looked up. Later stages use this, and do not read it again.
public struct Request: Sendable {
    public let frame: RequestFrame
    /// The command's row in the table of commands; nil if it is not listed.
    public var row: Int?
    public var kind: CommandKind

    /// Whether it is CLIENT LIST, INFO, KILL or UNBLOCK.
    public var isAboutClients: Bool {
        kind == .namesClient
            || kind == .spending && row.flatMap(CommandTable.standard.name).map { $0 == "client|list" || $0 == "client|info" } == true
    }

    /// Looks up the request that `bytes` begin with.
    @inlinable @inline(__always) public init(_ frame: RequestFrame, in bytes: Span<UInt8>, _ kinds: borrowing CommandKinds) {
        self.frame = frame
        (row, kind) = kinds.lookUp(frame, in: bytes)
    }

    /// Reads the request that `bytes` begin with, which were checked before. Returns nil if it is incomplete.
    public init?(in bytes: Span<UInt8>, _ kinds: CommandKinds) {
        guard let frame = KeptRequest.frame(in: bytes) else { return nil }
        self.init(frame, in: bytes, kinds)
    }
}

/// Consecutive requests of one client, on their way from its frontend to the dispatcher. One object serves all clients of a loop, so that
/// nothing is allocated for them.
public final class RequestRun {
    public private(set) var requests: [Request] = []

    public init() {}

    @inline(__always) func removeAll() { requests.removeAll(keepingCapacity: true) }
    @inline(__always) func append(_ request: Request) { requests.append(request) }

    /// Lets `request` be the only one.
    @inline(__always) public func set(_ request: Request) {
        if requests.count == 1 { requests[0] = request } else { requests.replaceSubrange(requests.indices, with: CollectionOfOne(request)) }
    }

    /// Reads whole requests that the proxy has written itself.
    public func read(_ bytes: Span<UInt8>, _ kinds: CommandKinds) {
        removeAll()
        var start = 0
        while let request = Request(in: bytes.extracting(start..<bytes.count), kinds) {
            append(request)
            start += request.frame.byteCount
        }
    }
}
