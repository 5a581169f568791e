import Bytes

/// The addresses that may connect. An empty list allows everyone; the settings decide whether that is acceptable.
public struct Allowlist: Hashable, Sendable {
    public let ranges: [CIDRRange]

    public init(_ ranges: [CIDRRange] = []) { self.ranges = ranges }

    /// Whether the list is empty and so allows everyone.
    public var isEmpty: Bool { ranges.isEmpty }

    /// Whether it keeps anybody out.
    public var isLimiting: Bool { !isEmpty && !CIDRRange.everything.allSatisfy(ranges.contains) }

    public var admitsOtherMachines: Bool { isEmpty || ranges.contains { range in !CIDRRange.loopback.contains { $0.contains(range) } } }

    /// Returns whether a peer with this address may connect. Takes time proportional to the length of the list.
    public func contains(_ address: IPAddress) -> Bool {
        ranges.isEmpty || ranges.contains { $0.contains(address) }
    }
}
