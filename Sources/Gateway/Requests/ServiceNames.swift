import Bytes

/// The names by which clients choose a service at a port that has none of its own: `Host` of HTTP, or the server name of TLS (RFC 6066,
/// section 3).
public final class ServiceNames: Sendable {
    private struct Entry: Sendable {
        let name: [UInt8]
        let service: Int
    }

    /// By the low bits of their hashes. A dictionary would hash those again, for each request.
    private let buckets: [[Entry]]
    public let isEmpty: Bool

    /// - Parameter names: each name with the number of its service. The first of equal names counts.
    public init(_ names: [(name: String, service: Int)]) {
        var buckets = [[Entry]](repeating: [], count: 2 << (Int.bitWidth - names.count.leadingZeroBitCount))
        for (name, service) in names {
            let whole = Array(name.utf8)
            let bytes = Array(whole.prefix(HostName.bareCount(whole.span)))
            guard !bytes.isEmpty else { continue }
            buckets[Int(truncatingIfNeeded: Self.hash(bytes.span)) & (buckets.count - 1)].append(Entry(name: bytes, service: service))
        }
        (self.buckets, isEmpty) = (buckets, buckets.allSatisfy(\.isEmpty))
    }

    /// Returns the number of the service that goes by `host`, which may have a port and a final dot; nil if none does.
    public func service(of host: Span<UInt8>) -> Int? {
        let name = host.extracting(0..<HostName.bareCount(host))
        let candidates = buckets[Int(truncatingIfNeeded: Self.hash(name)) & (buckets.count - 1)]
        for candidate in candidates where ASCII.equalsIgnoringCase(candidate.name.span, name) { return candidate.service }
        return nil
    }

    /// FNV-1a without regard to letter case. The names come from the configuration, so nobody can make them collide.
    private static func hash(_ name: Span<UInt8>) -> UInt64 {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for index in name.indices { hash = (hash ^ UInt64(name[index] | 0x20)) &* 0x100_0000_01B3 }
        return hash
    }
}
