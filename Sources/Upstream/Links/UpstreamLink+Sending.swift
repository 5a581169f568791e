/// Sending for the link's owner.
extension UpstreamLink {
    /// Sends at the end of the turn. The link must be ready.
    public func send(_ bytes: UnsafeRawBufferPointer) {
        precondition(isReady, "Cannot send on a link that is not settled")
        if trail != nil { trail?.note(bytes) }
        socket?.send(bytes)
    }

    /// Sends a slice at the end of the turn. The owner is notified once it has been sent.
    func sendSlice(_ bytes: UnsafeRawBufferPointer) {
        send(bytes)
        socket?.reportWhenSent()
    }

    /// Sends at once if nothing is waiting. The link must be ready.
    public func sendNow(_ bytes: UnsafeRawBufferPointer) {
        precondition(isReady, "Cannot send on a link that is not settled")
        if trail != nil { trail?.note(bytes) }
        socket?.sendNow(bytes)
    }

    /// Sends at the end of the turn. The link must be ready.
    public func send(_ bytes: [UInt8]) { bytes.withUnsafeBytes { send($0) } }
}
