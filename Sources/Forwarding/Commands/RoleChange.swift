import Bytes

/// A client's REPLICAOF or SLAVEOF, which goes to the master like any command.
public enum RoleChange {
    public static let selfFollowing: StaticString = "this would make the master follow itself; send REPLICAOF to the server that is meant"
    private static let hostBytesMax: Int = 255

    /// Returns the server to be followed; nil for NO ONE, and for what Redis refuses.
    public static func target(of arguments: [[UInt8]]) -> Endpoint? {
        guard arguments.count == 3, let port = Decimal.parseIndex(arguments[2]).flatMap(UInt16.init(exactly:)) else { return nil }
        // Redis resolves the host as a C string.
        let host: ArraySlice<UInt8> = arguments[1].prefix { $0 != 0 }
        return host.count <= hostBytesMax ? Endpoint(host: String(decoding: host, as: UTF8.self), port: port) : nil
    }

    /// Returns nil if the request may be sent.
    static func step(for request: ClientRequest, by clientName: [UInt8], _ rules: SessionRules, refuse: (RefusedRequest) -> SessionStep)
        -> SessionStep?
    {
        guard !isSentinel(clientName: clientName) else { return refuse(.roleChangeBySentinel) }
        guard let target = target(of: request.arguments) else { return nil }
        guard let isMaster = rules.leadsToMaster(target) else { return .wait }
        return isMaster ? refuse(.selfFollowing) : nil
    }

    /// Source: `sentinelSetClientName` in Redis's sentinel.c, which sends `sentinel-`, eight digits of its id, and `-cmd`.
    private static func isSentinel(clientName: [UInt8]) -> Bool {
        clientName.count == 21 && clientName.starts(with: "sentinel-".utf8) && clientName.suffix(4).elementsEqual("-cmd".utf8)
    }
}
