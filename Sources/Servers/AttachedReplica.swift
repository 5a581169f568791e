import Bytes

/// A replica as its master lists it in INFO.
package struct AttachedReplica: Sendable {
    /// Most replicas that are read; a master has a few.
    static let countMax: Int = 256

    /// Nil for a program that copies the master and listens at no port.
    package let endpoint: Endpoint?
    /// Whether the replica has finished its copy.
    package let isOnline: Bool
    /// Whether the replica has missed the acknowledgement that is due each second.
    let isSilent: Bool

    /// Reads `ip=10.0.0.2,port=6379,state=online,…`.
    init(_ text: String) {
        let attributes: Attributes = Attributes(text)
        let host: String = attributes["ip"] ?? ""
        let port: UInt16 = attributes["port"].flatMap { UInt16($0) } ?? 0
        endpoint = host.isEmpty || port == 0 ? nil : Endpoint(host: host, port: port)
        isOnline = attributes["state"] ?? "online" == "online"
        isSilent = attributes.number("lag") ?? 0 >= 2
    }
}
