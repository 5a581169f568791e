import Forwarding

/// A ``ReplicaWait`` on a link, joined with the ``WriteHistory`` of its client.
final class WaitInFlight {
    private var wait: ReplicaWait
    private let client: RequestLedger.Owner
    private let master: WriteHistory.Master
    private let writes: ClientWrites

    init(_ request: UnsafeRawBufferPointer, of client: RequestLedger.Owner, _ pool: UpstreamPool, version: ServerVersion?) {
        (self.client, master, writes) = (client, pool.master, pool.context.writes)
        wait = ReplicaWait(request.bindMemory(to: UInt8.self).span, version: version, hasAllWrites: writes.waited(client))
    }

    /// What must be sent.
    var requests: [UInt8] { wait.requests }

    /// Reads the next bytes of `link`, and calls `pass` with those for its owner.
    func received(_ bytes: UnsafeRawBufferPointer, on link: UpstreamLink, pass: (UnsafeRawBufferPointer, _ isOver: Bool) -> Void) {
        switch wait.received(bytes.bindMemory(to: UInt8.self).span) {
        case .waiting(let messages): if !messages.isEmpty { messages.withUnsafeBytes { pass($0, false) } }
        case .answered(let answer, let isConfirmed):
            if isConfirmed { writes.confirmed(client, by: master) }
            answer.withUnsafeBytes { pass($0, true) }
        case .failed(let reason): link.abandon(reason)
        }
    }
}
