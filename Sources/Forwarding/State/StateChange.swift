/// The fields of a ``SessionState`` that one reply confirms. A link may differ from its client in the other fields.
public struct StateChange: Equatable, Sendable {
    private let database: Int?
    private let protocolVersion: Int?
    private let name: [UInt8]?

    public init(database: Int? = nil, protocolVersion: Int? = nil, name: [UInt8]? = nil) {
        self.database = database
        self.protocolVersion = protocolVersion
        self.name = name
    }

    public func apply(to state: inout SessionState) {
        state.database = database ?? state.database
        state.protocolVersion = protocolVersion ?? state.protocolVersion
        state.name = name ?? state.name
    }
}
