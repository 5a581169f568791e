import Bytes

/// What the fields of a request tell of its sender.
struct SenderSigns: OptionSet, Sendable {
    let rawValue: UInt8

    /// A proxy names its client.
    static let forwarded: SenderSigns = SenderSigns(rawValue: 1)
    /// Browsers call themselves Mozilla.
    static let browserAgent: SenderSigns = SenderSigns(rawValue: 2)
    static let fetchSite: SenderSigns = SenderSigns(rawValue: 4)
    static let referrer: SenderSigns = SenderSigns(rawValue: 8)
    /// A proxy does not name its client. The sidecars of a mesh mark a client's own requests so too.
    static let relayed: SenderSigns = SenderSigns(rawValue: 16)
    /// A page of the same origin has sent it.
    static let ownPage: SenderSigns = SenderSigns(rawValue: 32)
    /// It is for a link, an image or something else that a page can ask for without a script.
    static let element: SenderSigns = SenderSigns(rawValue: 64)
}

extension SenderSigns {
    init(_ name: Span<UInt8>, value: Span<UInt8>) {
        switch name.count {
        case 7 where ASCII.equalsIgnoringCase(name, "referer") && !value.isEmpty: self = .referrer
        case 10 where ASCII.equalsIgnoringCase(name, "user-agent") && value.begins(with: "Mozilla/"): self = .browserAgent
        case 9 where ASCII.equalsIgnoringCase(name, "forwarded") || ASCII.equalsIgnoringCase(name, "x-real-ip"),
            11... where ASCII.equalsIgnoringCase(name.extracting(last: 10), "-client-ip"),
            15 where ASCII.equalsIgnoringCase(name, "x-forwarded-for"),
            16 where ASCII.equalsIgnoringCase(name, "cf-connecting-ip"),
            24 where ASCII.equalsIgnoringCase(name, "x-envoy-external-address"):
            self = .forwarded
        case 14 where ASCII.equalsIgnoringCase(name, "sec-fetch-dest") && !Self.isOfScript(destination: value),
            // A prefetch has the destination of a script's request.
            11 where ASCII.equalsIgnoringCase(name, "sec-purpose"), 7 where ASCII.equalsIgnoringCase(name, "purpose"),
            5 where ASCII.equalsIgnoringCase(name, "x-moz"):
            self = .element
        case 3 where ASCII.equalsIgnoringCase(name, "via"), 13... where ASCII.beginsIgnoringCase(name, with: "x-forwarded-"): self = .relayed
        default: self = []
        }
    }

    /// Safari gives a WebSocket a destination of its own.
    private static func isOfScript(destination: Span<UInt8>) -> Bool {
        destination.spells("empty") || destination.spells("script") || destination.spells("websocket")
    }
}
