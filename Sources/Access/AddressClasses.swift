import Bytes

/// Divides all addresses into classes that some ranges cannot tell apart. One address of a class then stands for all of them.
public struct AddressClasses {
    /// The addresses of one range, without those of the ranges within it.
    public struct Class: Hashable {
        fileprivate let range: CIDRRange
        /// One of the addresses.
        public let sample: IPAddress
    }

    /// The classes that have any address, wide ranges first.
    public let all: [Class]
    private let ranges: [CIDRRange]

    public init(dividedBy given: [CIDRRange]) {
        let ranges: [CIDRRange] = Set(CIDRRange.everything + given).sorted {
            ($0.prefixLength, $0.base.family.bitCount, $0.description) < ($1.prefixLength, $1.base.family.bitCount, $1.description)
        }
        self.ranges = ranges
        all = ranges.compactMap { range in
            let inner: [CIDRRange] = ranges.filter { $0 != range && range.contains($0) }
            let candidates: [IPAddress] = [range.base] + inner.compactMap(\.nextAddress)
            let sample: IPAddress? = candidates.first { address in range.contains(address) && !inner.contains { $0.contains(address) } }
            return sample.map { Class(range: range, sample: $0) }
        }
    }

    /// Returns the addresses of `classes` in words, such as `10.0.0.0/8 except 10.1.0.0/16; ::1`. All addresses are `any`.
    public func text(of classes: [Class]) -> String {
        let included: Set<CIDRRange> = Set(classes.map(\.range))
        var outermost: [CIDRRange] = ranges.filter { included.contains($0) && parent(of: $0).map(included.contains) != true }
        var parts: [String] = []
        if CIDRRange.everything.allSatisfy(included.contains) {
            parts.append("any" + exceptionText(CIDRRange.everything.flatMap { exceptions(in: $0, included) }))
            outermost.removeAll(where: CIDRRange.everything.contains)
        }
        parts += outermost.map { $0.description + exceptionText(exceptions(in: $0, included)) }
        return parts.joined(separator: "; ")
    }

    /// Returns the narrowest range around `range`.
    private func parent(of range: CIDRRange) -> CIDRRange? { ranges.last { $0 != range && $0.contains(range) } }

    private func exceptions(in range: CIDRRange, _ included: Set<CIDRRange>) -> [CIDRRange] {
        ranges.filter { parent(of: $0) == range }.flatMap { included.contains($0) ? exceptions(in: $0, included) : [$0] }
    }

    private func exceptionText(_ ranges: [CIDRRange]) -> String {
        ranges.isEmpty ? "" : " except " + ranges.map(\.description).joined(separator: ", ")
    }
}
