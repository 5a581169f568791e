import Forwarding
import RESP

/// The reply to CLIENT TRACKINGINFO, for a client whose servers track with other options than it has chosen.
///
/// Source: https://redis.io/docs/latest/commands/client-trackinginfo/
public enum TrackingReport {
    /// - Parameters:
    ///   - requests: each CLIENT TRACKING ON that is in effect.
    ///   - hasCaching: whether a CLIENT CACHING waits for the next command.
    public static func reply(_ requests: [[[UInt8]]], hasCaching: Bool, protocolVersion: Int) -> [UInt8] {
        let last = requests.last ?? []
        let flags = flags(of: last, hasCaching: hasCaching)
        // A broadcast without a prefix has the empty one.
        let prefixes = flags.contains("bcast") ? requests.map(TrackedNames.prefixes).flatMap { $0.isEmpty ? [[]] : $0 } : []
        var text = protocolVersion == 3 ? "%3\r\n$5\r\nflags\r\n~" : "*6\r\n$5\r\nflags\r\n*"
        text += "\(flags.count)\r\n"
        for flag in flags { text += "$\(flag.utf8.count)\r\n\(flag)\r\n" }
        text += "$8\r\nredirect\r\n:\(TrackingRequest.target(of: last) ?? 0)\r\n$8\r\nprefixes\r\n"
        return Array(text.utf8) + CommandWriter.encode(Set(prefixes).sorted { $0.lexicographicallyPrecedes($1) })
    }

    private static func flags(of request: [[UInt8]], hasCaching: Bool) -> [String] {
        var flags = ["on"]
        if TrackingRequest.has("BCAST", in: request) { flags.append("bcast") }
        if TrackingRequest.has("OPTIN", in: request) { flags += hasCaching ? ["optin", "caching-yes"] : ["optin"] }
        if TrackingRequest.has("OPTOUT", in: request) { flags += hasCaching ? ["optout", "caching-no"] : ["optout"] }
        if TrackingRequest.has("NOLOOP", in: request) { flags.append("noloop") }
        return flags
    }
}
