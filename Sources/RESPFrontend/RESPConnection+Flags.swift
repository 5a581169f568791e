import Bytes

/// The truth values, which share a byte.
extension RESPConnection {
    enum Flag: UInt8 { case knowsNumber, isAccessKnown, cameWhileServed, hasEnded, hasLeft }

    /// Whether the client was told its number, which is its id from then on.
    var knowsNumber: Bool {
        get { flags[.knowsNumber] }
        set { flags[.knowsNumber] = newValue }
    }

    /// Whether it is known if Redis serves the client without a password. Matters if the proxy has none of its own.
    var isAccessKnown: Bool {
        get { flags[.isAccessKnown] }
        set { flags[.isAccessKnown] = newValue }
    }

    /// Whether Redis was known to serve such clients when this one connected: Redis decides when a client connects.
    var cameWhileServed: Bool {
        get { flags[.cameWhileServed] }
        set { flags[.cameWhileServed] = newValue }
    }

    var hasEnded: Bool {
        get { flags[.hasEnded] }
        set { flags[.hasEnded] = newValue }
    }

    /// Whether the client's service has ended. Pending output may still be sent.
    var hasLeft: Bool {
        get { flags[.hasLeft] }
        set { flags[.hasLeft] = newValue }
    }
}
