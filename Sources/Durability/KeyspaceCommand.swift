import Bytes
import RESP

/// A command whose reply could show markers.
public enum KeyspaceCommand: Sendable {
    case keys, scan, randomKey, size

    /// Returns nil for any other request.
    @inline(__always) init?(_ frame: RequestFrame, in bytes: Span<UInt8>) {
        let name = bytes.extracting(frame.name)
        switch (name.count, frame.argumentCount) {
        case (4, 2) where ASCII.equalsIgnoringCase(name, "KEYS") && Self.mayMatchMarkers(bytes.extracting(frame.second)): self = .keys
        case (4, _) where ASCII.equalsIgnoringCase(name, "SCAN"): self = .scan
        case (9, 1) where ASCII.equalsIgnoringCase(name, "RANDOMKEY"): self = .randomKey
        case (6, 1) where ASCII.equalsIgnoringCase(name, "DBSIZE"): self = .size
        default: return nil
        }
    }

    /// Whether only the server can find the right reply (``KeyspaceScripts``).
    var needsScript: Bool { self == .randomKey || self == .size }

    /// Returns whether any of the whole `requests` is one.
    public static func isAmong(_ requests: Span<UInt8>) -> Bool {
        var start = 0
        while start < requests.count {
            let rest = requests.extracting(start..<requests.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore), Self(frame, in: rest) == nil else { return true }
            start += frame.byteCount
        }
        return false
    }

    /// Returns whether the transaction that `bytes` begin with needs a script; nil if the rest of it must tell.
    static func needsScript(transaction bytes: Span<UInt8>) -> Bool? {
        var start = 0
        while let frame = RequestScanner.wholeRequest(bytes.extracting(start..<bytes.count), limits: .checkedBefore) {
            let rest = bytes.extracting(start..<bytes.count)
            start += frame.byteCount
            guard frame.argumentCount == 1 else { continue }
            let name = rest.extracting(frame.name)
            if ASCII.equalsIgnoringCase(name, "EXEC") || ASCII.equalsIgnoringCase(name, "DISCARD") { return false }
            if Self(frame, in: rest)?.needsScript == true { return true }
        }
        return nil
    }

    private static func mayMatchMarkers(_ pattern: Span<UInt8>) -> Bool {
        for (index, byte) in zip(pattern.indices, Marker.prefix.utf8) where pattern[index] != byte { return "*?[\\".utf8.contains(pattern[index]) }
        return true
    }
}
