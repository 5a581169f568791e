/// What is known of a request besides its bytes.
public struct SubmitOptions {
    /// Whether it has lost a link before, and may have caused that.
    public var isRerun = false
    /// Whether it is an ordinary read or write outside of a transaction, which any link of the client can take.
    public var isPlain = false
    /// Whether the client has sent further requests.
    public var hasMoreInput = false
    /// A request that each server gets right before it, such as CLIENT CACHING.
    public var companion: [UInt8]?
    /// How long its answer is held back once it has come.
    public var delayMilliseconds = 0
    var mayAskReplica = false
    var mayBlock = false

    public init() {}

    /// Whether the request can be sent without a ``PendingRequest``.
    var areUsual: Bool { !isRerun && !mayBlock && companion == nil }
}
