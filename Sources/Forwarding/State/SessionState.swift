/// The connection state that a client has chosen, and that a link must have to run the client's commands.
public struct SessionState: Sendable, Hashable {
    // Every idle client has one of these, so the numbers are stored small.
    /// The name given by CLIENT SETNAME; empty for none.
    public var name: [UInt8]
    private var identityNumber: Int32
    private var databaseNumber: Int32
    private var protocolNumber: UInt8

    /// The identity of clients without credentials that Redis refuses. Their links are not authenticated.
    public static let unauthenticated = -1

    public init(identity: Int = 0, database: Int = 0, protocolVersion: Int = 2, name: [UInt8] = []) {
        identityNumber = Int32(clamping: identity)
        databaseNumber = Int32(clamping: database)
        protocolNumber = UInt8(clamping: protocolVersion)
        self.name = name
    }

    /// The user that commands run as: a number that the loop assigns to each pair of user and password, 0 for the proxy's own, or
    /// ``unauthenticated``.
    public var identity: Int {
        get { Int(identityNumber) }
        set { identityNumber = Int32(clamping: newValue) }
    }

    /// Logical database, chosen by SELECT.
    public var database: Int {
        get { Int(databaseNumber) }
        set { databaseNumber = Int32(clamping: newValue) }
    }

    /// 2 or 3, chosen by HELLO.
    public var protocolVersion: Int {
        get { Int(protocolNumber) }
        set { protocolNumber = UInt8(clamping: newValue) }
    }

    /// Returns the same state with the user of `other`.
    public func named(as other: SessionState) -> SessionState {
        var state = self
        state.identity = other.identity
        return state
    }

    /// Returns whether both are equal, except for the name.
    public func agrees(with other: SessionState) -> Bool {
        identity == other.identity && database == other.database && protocolVersion == other.protocolVersion
    }

    /// The same state without the name, which shared links do not carry. Clients that are equal in the rest can share a link.
    public var shared: SessionState { SessionState(identity: identity, database: database, protocolVersion: protocolVersion) }
}
