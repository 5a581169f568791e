import Forwarding

/// The proxy's own commands on a link, between those of its client.
extension UpstreamLink {
    /// Sets the library that the server shows for the link, if the server can. Nothing may be in flight.
    public func show(_ wanted: ClientLibrary?) {
        guard library !== wanted, isReady, wanted == nil || pool.greetings.showsLibraries else { return }
        let (requests, count) = ClientLibrary.requests(from: library, to: wanted)
        library = wanted
        repliesToDiscard += count
        socket?.send(requests)
    }

    /// Sends a request of the proxy's own.
    func ask(_ request: [UInt8]) { send(OwnCommand.respelled(request)) }
}
