import Bytes

/// Where a request comes from, as the rules see it.
public struct SourceAddress: Hashable, Sendable {
    /// Nil over a Unix socket, and if a proxy hides the address.
    public let ip: IPAddress?
    /// Whether a trusted proxy has named the address. Otherwise the client has connected by itself.
    public let isForwarded: Bool

    public init(_ ip: IPAddress?, isForwarded: Bool = false) {
        self.ip = ip
        self.isForwarded = isForwarded
    }
}
