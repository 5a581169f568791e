import Forwarding
import RESP

/// The server's reply to HELLO: its name, version and mode, and what may change while it runs.
struct ServerFacts {
    /// How long clients may get them, in milliseconds.
    static let freshMilliseconds = 1000

    /// Nil if it was not asked in this protocol version yet.
    var told: ReplyValue?
    /// When the server has answered, or was asked if it has not yet; in monotonic milliseconds.
    var at: Int
    /// Whether it is being asked again.
    var isAsking = false
    /// Whether they may have changed, however recent they are.
    var mayHaveChanged = false

    /// Returns whether clients may get them at `now`.
    func isFresh(now: Int) -> Bool { !mayHaveChanged && now - at < Self.freshMilliseconds }
}

/// What follows from a reply to HELLO. Reading that reply is too dear for each request.
struct ServerTraits {
    /// Nil until the server has told it.
    let version: [Int]?
    let isValkey: Bool
    let isStandaloneMaster: Bool
    /// Whether the server can show which library a client uses.
    let showsLibraries: Bool

    init(_ told: ReplyValue?) {
        let fields: [String: String] = told?.fields ?? [:]
        version = fields["version"]?.split(separator: ".").compactMap { Int($0) }
        isValkey = fields["server"] == "valkey"
        isStandaloneMaster = fields["mode"] == "standalone" && fields["role"] == "master"
        showsLibraries = told.map(ClientLibrary.isKnown(byServer:)) ?? false
    }
}
