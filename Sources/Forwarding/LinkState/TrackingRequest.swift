import Bytes
import RESP

/// A CLIENT TRACKING request, and the client that it redirects the invalidations to. A link's id is only valid at one server.
public struct TrackingRequest: Equatable {
    public static let channel = Array("__redis__:invalidate".utf8)
    /// Stands for all keys in a message.
    public static let allKeys = Array("_\r\n".utf8)

    /// This one, and the earlier ones whose prefixes are tracked as well.
    private(set) var requests: TrackingRequests
    private var arguments: [[UInt8]] { requests.last }
    /// Nil if the client gets its invalidations itself.
    let listener: ClientNumber?

    /// - Parameter former: the tracking that was on before.
    init(_ arguments: [[UInt8]], _ known: KnownLinkIDs, after former: TrackingRequest?) {
        requests = TrackingRequests(arguments, after: former?.requests)
        listener = Self.target(of: arguments).flatMap(known.client)
    }

    /// The id at Redis of the listener's link.
    var linkID: Int? { Self.target(of: arguments) }
    var isBroadcast: Bool { Self.has("BCAST", in: arguments) }

    /// Returns whether `option` is among the `arguments`, other than as a prefix.
    public static func has(_ option: StaticString, in arguments: [[UInt8]]) -> Bool {
        zip(arguments, arguments.dropFirst()).contains { CommandWord.equals($1, option) && !CommandWord.equals($0, "PREFIX") }
    }

    public static func withoutRedirection(_ arguments: [[UInt8]]) -> [[UInt8]] {
        guard target(of: arguments) != nil, let place = place(in: arguments) else { return arguments }
        return Array(arguments[..<(place - 1)] + arguments[(place + 1)...])
    }

    /// Returns whether the listener has another link than the one that is named.
    func isOutdated(_ known: KnownLinkIDs) -> Bool { listener.flatMap { known.link($0.value) }.map { $0 != Self.target(of: arguments) } == true }

    /// Names the current link of the listener. Returns false if it has none.
    mutating func followListener(_ known: KnownLinkIDs) -> Bool {
        guard let listener else { return true }
        guard let id = known.link(listener.value) else { return false }
        requests.last = Self.redirected(arguments, to: id)
        return true
    }

    /// Returns the id that `arguments` redirect to; nil for none.
    public static func target(of arguments: [[UInt8]]) -> Int? {
        place(in: arguments).flatMap { Decimal.parseIndex(arguments[$0]) }.flatMap { $0 == 0 ? nil : $0 }
    }

    public static func redirected(_ arguments: [[UInt8]], to id: Int) -> [[UInt8]] {
        var own = arguments
        if let place = place(in: arguments) { own[place] = Array("\(id)".utf8) }
        return own
    }

    private static func place(in arguments: [[UInt8]]) -> Int? {
        var index = 2
        while index + 1 < arguments.count {
            if CommandWord.equals(arguments[index], "REDIRECT") { return index + 1 }
            index += CommandWord.equals(arguments[index], "PREFIX") ? 2 : 1
        }
        return nil
    }

    /// Returns the message that `keys`, a list or ``allKeys``, have changed. In RESP2, only a subscriber may get it.
    public static func message(_ keys: [UInt8], protocolVersion: Int) -> [UInt8] {
        guard protocolVersion == 2 else { return Array(">2\r\n$10\r\ninvalidate\r\n".utf8) + keys }
        return Array("*3\r\n$7\r\nmessage\r\n$20\r\n".utf8) + channel + Array("\r\n".utf8) + (keys == allKeys ? Array("$-1\r\n".utf8) : keys)
    }
}
