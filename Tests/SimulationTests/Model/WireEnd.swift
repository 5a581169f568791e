import Bytes
import EventLoop
import TestSupport

/// One end of a TCP connection. Bytes arrive in order, split anywhere, and wait for the end of a partition.
final class WireEnd {
    enum Segment {
        /// `read` tells a judge when the receiver has them.
        case bytes([UInt8], read: () -> Void)
        case end
        case reset
        /// Made at the end whose bytes nobody has acknowledged.
        case timeout
    }

    private static let packetBytesMin = 536
    private static let retransmissionMilliseconds = 200

    let host: ModelHost
    weak var peer: WireEnd?
    /// What the kernel has received and the owner has not read.
    var received: [Segment] = []
    var becameReadable: () -> Void = {}
    /// How long bytes may stay unacknowledged; 0 for ever.
    var userTimeoutMilliseconds = 0
    private(set) var isClosed = false
    /// Whether its kernel knows that the connection is over. A reset that a partition has swallowed tells it nothing.
    private(set) var hasLearnedOfEnd = false
    private let timeline: Timeline
    private let address: IPAddress
    private var unsent: [Segment] = []
    private var isTransmitting = false
    private var stuckSince: Int?
    private var isSilent = false
    /// Its own, so that the order in which a process serves its sockets changes no delay.
    private var random: SeededGenerator

    init(_ timeline: Timeline, _ host: ModelHost, _ address: IPAddress) {
        self.timeline = timeline
        self.host = host
        self.address = address
        random = SeededGenerator(seed: timeline.random.next())
    }

    func send(_ bytes: [UInt8], read: @escaping () -> Void = {}) {
        guard !isClosed, !bytes.isEmpty else { return }
        let cut = random.chance(10) ? random.number(0...bytes.count - 1) : 0
        // A silent marker relies on the first packet of a write, which real networks do not split.
        let isWhole = cut == 0 || cut < Self.packetBytesMin && bytes.prefix(64).contains("\r\nREPLY\r\n".utf8)
        if !isWhole { queue(.bytes(Array(bytes[..<cut]), read: {})) }
        queue(.bytes(Array(bytes[(isWhole ? 0 : cut)...]), read: read))
    }

    func close() { finish(with: .end) }

    var delivery: Delivery {
        guard unsent.isEmpty else { return .pending }
        return peer?.isClosed ?? true ? .refused : .acknowledged
    }

    /// Closes with RST: what has not been delivered is dropped.
    func abort() {
        guard !isClosed else { return }
        unsent = []
        finish(with: .reset)
    }

    /// Resets the connection in both directions, as a firewall between the hosts does.
    func sever() {
        for end in [self, peer] {
            end?.unsent = []
            end?.arrived([.reset])
        }
    }

    /// Drops all packets in both directions from now on, as a firewall does that has forgotten the connection.
    func fallSilent() {
        isSilent = true
        peer?.isSilent = true
    }

    func dismantle() { becameReadable = {} }

    private func finish(with segment: Segment) {
        guard !isClosed else { return }
        isClosed = true
        received = []
        queue(segment)
    }

    private func queue(_ segment: Segment) {
        unsent.append(segment)
        if !isTransmitting { transmitSoon() }
    }

    private func transmitSoon() {
        isTransmitting = true
        timeline.after(microseconds: random.number(20...host.delayMicroseconds)) { self.transmit() }
    }

    private func transmit() {
        isTransmitting = false
        guard let peer, !unsent.isEmpty else { return }
        guard !isSilent, host.reaches(peer.host), host.addresses.contains(address), peer.host.addresses.contains(peer.address) else {
            return retransmit()
        }
        stuckSince = nil
        let segments = Array(unsent.prefix(random.chance(70) ? unsent.count : 1))
        unsent.removeFirst(segments.count)
        if !unsent.isEmpty { transmitSoon() }
        if case .bytes = segments[0], peer.isClosed, peer.unsent.isEmpty { return arrived([.reset]) }
        peer.arrived(segments)
    }

    private func retransmit() {
        let since = stuckSince ?? timeline.now
        stuckSince = since
        // A reset is sent only once.
        if case .reset? = unsent.first { return unsent.removeAll() }
        if userTimeoutMilliseconds > 0, timeline.now - since >= userTimeoutMilliseconds {
            unsent = []
            return arrived([.timeout])
        }
        isTransmitting = true
        timeline.after(Self.retransmissionMilliseconds) { self.transmit() }
    }

    private func arrived(_ segments: [Segment]) {
        guard !isClosed else { return }
        hasLearnedOfEnd = hasLearnedOfEnd || segments.contains { if case .bytes = $0 { false } else { true } }
        received += segments
        becameReadable()
    }
}
