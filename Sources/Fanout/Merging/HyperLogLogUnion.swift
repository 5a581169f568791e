import RESP

/// PFCOUNT of several HyperLogLogs, from their values as Redis stores them.
///
/// Sources: https://redis.io/docs/latest/develop/data-types/probabilistic/hyperloglogs/ for the format, and O. Ertl, "New cardinality
/// estimation algorithms for HyperLogLog sketches" (2017), https://arxiv.org/abs/1702.01284, for the estimate.
struct HyperLogLogUnion {
    private static let registerCount = 1 << 14
    /// The highest value of a register.
    private static let valueMax = 51
    private static let headBytes = 16

    private static let invalid = Array("-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n".utf8)
    private static let corrupted = Array("-INVALIDOBJ Corrupted HLL object detected\r\n".utf8)

    private var registers = [UInt8](repeating: 0, count: registerCount)

    /// Returns PFCOUNT's reply.
    ///
    /// - Parameter values: the replies to GET for each key. The first one that is wrong decides.
    static func reply(to values: [[UInt8]]) -> [UInt8] {
        var union = HyperLogLogUnion()
        for reply in values {
            if ReplyMerge.isError(reply) { return reply }
            var reader = ReplyReader()
            guard case .bulkString(let range)? = reader.next(in: reply.span) else { continue }
            let value = reply[range]
            guard value.count >= headBytes, value.starts(with: Array("HYLL".utf8)), value[value.startIndex + 4] <= 1 else { return invalid }
            let isDense = value[value.startIndex + 4] == 0
            guard isDense ? union.addDense(value.dropFirst(headBytes)) : union.addSparse(value.dropFirst(headBytes)) else {
                return isDense ? invalid : corrupted
            }
        }
        return Array(":\(union.count)\r\n".utf8)
    }

    /// Adds registers of 6 bits each, the lowest bits first. Returns false if there are not as many as there should be.
    private mutating func addDense(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard bytes.count == Self.registerCount * 6 / 8 else { return false }
        var (bits, bitCount, next) = (0, 0, bytes.startIndex)
        for index in registers.indices {
            while bitCount < 6 {
                bits |= Int(bytes[next]) << bitCount
                bitCount += 8
                next += 1
            }
            registers[index] = max(registers[index], UInt8(bits & 0x3F))
            bits >>= 6
            bitCount -= 6
        }
        return true
    }

    /// Adds runs of equal registers. Returns false if they do not cover all.
    private mutating func addSparse(_ bytes: ArraySlice<UInt8>) -> Bool {
        var (rest, index) = (bytes, 0)
        while let byte = rest.popFirst() {
            let value: UInt8
            let length: Int
            if byte & 0x80 != 0 {
                (value, length) = ((byte >> 2 & 0x1F) + 1, Int(byte & 3) + 1)
            } else if byte & 0x40 != 0 {
                guard let low = rest.popFirst() else { return false }
                (value, length) = (0, Int(byte & 0x3F) << 8 + Int(low) + 1)
            } else {
                (value, length) = (0, Int(byte) + 1)
            }
            guard index + length <= Self.registerCount else { return false }
            if value > 0 { for place in index..<(index + length) { registers[place] = max(registers[place], value) } }
            index += length
        }
        return index == Self.registerCount
    }

    /// The estimated number of different elements. The operations are in the order in which Redis has them, so that the result is
    /// rounded alike.
    private var count: Int64 {
        var histogram = [Int](repeating: 0, count: 64)
        for value in registers { histogram[Int(value)] += 1 }
        let all = Double(Self.registerCount)
        var sum = all * Self.tau((all - Double(histogram[Self.valueMax])) / all)
        for value in stride(from: Self.valueMax - 1, through: 1, by: -1) { sum = (sum + Double(histogram[value])) * 0.5 }
        sum += all * Self.sigma(Double(histogram[0]) / all)
        // 1 / (2 ln 2)
        return Int64(exactly: (0.721347520444481703680 * all * all / sum).rounded()) ?? 0
    }

    /// The series for registers that are still 0.
    private static func sigma(_ share: Double) -> Double {
        if share == 1 { return .infinity }
        var (power, factor, sum, former) = (share, 1.0, share, -1.0)
        while sum != former {
            power *= power
            former = sum
            sum += power * factor
            factor += factor
        }
        return sum
    }

    /// The series for registers that have their highest value.
    private static func tau(_ share: Double) -> Double {
        if share == 0 || share == 1 { return 0 }
        var (root, factor, sum, former) = (share, 1.0, 1 - share, -1.0)
        while sum != former {
            root.formSquareRoot()
            former = sum
            factor *= 0.5
            sum -= (1 - root) * (1 - root) * factor
        }
        return sum / 3
    }
}
