import Bytes

/// The proxy's own errors that stand among a server's replies, and so reach a frontend as bytes, not as a ``RequestFailure``.
public enum InsertedError {
    /// How the error for a split write begins, of which one master has refused a part.
    public static let partlyRefused: StaticString = "-UNKNOWN a part of the command was executed, and another refused: "

    /// Returns whether the whole reply `error` is one of them.
    ///
    /// - Parameter isOfScript: whether it answers a script, which can return any words.
    public static func matches(_ error: UnsafeRawBufferPointer, isOfScript: Bool, mayRefuseWrites: @autoclosure () -> Bool) -> Bool {
        if WriteRefusal(reply: error) != nil { return mayRefuseWrites() }
        return !isOfScript && (error.elementsEqual(ReplicaWait.lostReply) || error.bindMemory(to: UInt8.self).span.begins(with: partlyRefused))
    }
}
