import Bytes

/// The last scripts that have run by EVAL at one master. On a single server EVALSHA would find them, so the other masters get a script when a
/// client names its digest. Loading each at once would fill them: a server never evicts what SCRIPT LOAD gave it.
public struct EvaluatedScripts {
    /// Redis 7.4 keeps 500.
    private static let countMax = 1000
    private static let bytesMax = 8 << 20

    private var scripts: [[UInt8]: [UInt8]] = [:]
    /// Their digests, oldest first, and some of those that were taken.
    private var order = FirstInFirstOut<[UInt8]>()
    private var byteCount = 0

    public init() {}

    public var isEmpty: Bool { scripts.isEmpty }

    /// - Parameter sha1: the 20 bytes of its digest.
    public mutating func insert(_ script: [UInt8], sha1: [UInt8]) {
        let digits = Array("0123456789abcdef".utf8)
        let digest = sha1.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
        guard scripts.updateValue(script, forKey: digest) == nil else { return }
        order.append(digest)
        byteCount += script.count
        while order.count > Self.countMax || byteCount > Self.bytesMax && !order.isEmpty { _ = take(order.removeFirst()) }
    }

    public func contains(_ digest: [UInt8]) -> Bool { scripts[digest.map(ASCII.lowercased)] != nil }

    /// Removes and returns a script.
    ///
    /// - Parameter digest: as a client writes it.
    public mutating func take(_ digest: [UInt8]) -> [UInt8]? {
        let script = scripts.removeValue(forKey: digest.map(ASCII.lowercased))
        byteCount -= script?.count ?? 0
        return script
    }
}
