import Bytes

/// The scripts that one loop has wrapped, by the digests that clients know.
///
/// Scripts in use stay in the young half. When that is full, it replaces the old half.
public final class WrappedScripts {
    private static let halfBytesMax = 16 << 20

    private let sha1: ([UInt8]) -> [UInt8]
    private var young: [[UInt8]: WrappedScript] = [:]
    private var old: [[UInt8]: WrappedScript] = [:]
    private var youngBytes = 0

    /// - Parameter sha1: returns the 20 bytes of a digest.
    public init(sha1: @escaping ([UInt8]) -> [UInt8]) { self.sha1 = sha1 }

    @discardableResult public func wrap(_ script: [UInt8]) -> WrappedScript {
        let clientDigest = digest(of: script)
        return self.script(withDigest: clientDigest) ?? keep(WrappedScript(script, clientDigest: clientDigest, digest: digest))
    }

    /// - Parameter clientDigest: as a client writes it.
    public func script(withDigest clientDigest: [UInt8]) -> WrappedScript? {
        young[clientDigest] ?? young[clientDigest.map(ASCII.lowercased)] ?? old.removeValue(forKey: clientDigest.map(ASCII.lowercased)).map(keep)
    }

    private func keep(_ script: WrappedScript) -> WrappedScript {
        if youngBytes + script.text.count > Self.halfBytesMax {
            old = exchange(&young, with: [:])
            youngBytes = 0
        }
        young[script.clientDigest] = script
        youngBytes += script.text.count
        return script
    }

    private func digest(of text: [UInt8]) -> [UInt8] { sha1(text).flatMap { String(hexadecimal: $0, digits: 2).utf8 } }
}
