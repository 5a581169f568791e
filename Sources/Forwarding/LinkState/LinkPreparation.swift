/// The requests that make a settled link carry another client's state.
public struct LinkPreparation: Equatable {
    /// The encoded requests; empty if nothing has to change.
    public private(set) var requests: [UInt8] = []
    /// Number of replies to them, which no client receives.
    public private(set) var replyCount = 0
    /// How many of the first replies must be successes before anything else may be sent.
    public private(set) var bindingCount = 0

    /// Returns nil if the identities differ: a link changes its user only if its client asks for it.
    public init?(from carried: SessionState, to wanted: SessionState, namesByHello: Bool = false) {
        guard carried.identity == wanted.identity else { return nil }
        if carried.protocolVersion != wanted.protocolVersion {
            add(OwnCommand.encode("HELLO", String(wanted.protocolVersion)))
            bindingCount += 1
        }
        if carried.database != wanted.database {
            add(OwnCommand.encode("SELECT", String(wanted.database)))
            bindingCount += 1
        }
        guard carried.name != wanted.name else { return }
        let naming: [[UInt8]] = [Array("SETNAME".utf8), wanted.name]
        add(namesByHello ? OwnCommand.encode("HELLO", [Array(String(wanted.protocolVersion).utf8)] + naming) : OwnCommand.encode("CLIENT", naming))
    }

    /// Makes the link wait for the reply to everything, so that the server shows the name before the client is answered.
    public mutating func confirmName() { bindingCount = replyCount }

    private mutating func add(_ request: [UInt8]) {
        requests += request
        replyCount += 1
    }
}
