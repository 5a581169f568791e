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
}

extension SenderSigns {
    /// The sign in one field. `Via` and `X-Forwarded-Proto` are none, because the sidecars of a mesh add them to a client's own requests.
    init(_ name: Span<UInt8>, value: Span<UInt8>) {
        switch name.count {
        case 7 where ASCII.equalsIgnoringCase(name, "referer") && !value.isEmpty: self = .referrer
        case 10 where ASCII.equalsIgnoringCase(name, "user-agent") && value.begins(with: "Mozilla/"): self = .browserAgent
        case 9 where ASCII.equalsIgnoringCase(name, "forwarded") || ASCII.equalsIgnoringCase(name, "x-real-ip"),
            11 where ASCII.equalsIgnoringCase(name, "x-client-ip"),
            14 where ASCII.equalsIgnoringCase(name, "true-client-ip"),
            15 where ASCII.equalsIgnoringCase(name, "x-forwarded-for"),
            16 where ASCII.equalsIgnoringCase(name, "cf-connecting-ip"),
            24 where ASCII.equalsIgnoringCase(name, "x-envoy-external-address"):
            self = .forwarded
        default: self = []
        }
    }
}
