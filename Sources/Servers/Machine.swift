import Bytes

/// The machine on which a server runs, as far as the addresses tell at which the server has answered.
package struct Machine: Sendable, Equatable {
    package static let localName = "localhost"
    private static let addressesMax = 8

    /// Whether it is Mastergate's own machine.
    package private(set) var isLocal = false
    private var addresses: [IPAddress] = []

    package init() {}

    /// The first address; nil if none is known.
    package var name: String? { isLocal ? Self.localName : addresses.first?.description }

    /// - Parameter address: nil for a Unix socket.
    package mutating func wasReached(at address: IPAddress?) {
        guard let address, !address.isLoopback else {
            isLocal = true
            return
        }
        if !addresses.contains(address) { addresses = addresses.suffix(Self.addressesMax - 1) + [address] }
    }

    /// Returns whether the addresses show one machine. False proves nothing: each pod of a machine has an address of its own.
    package func isSame(as other: Machine) -> Bool { isLocal && other.isLocal || addresses.contains(where: other.addresses.contains) }
}
