import Bytes
import RESP

/// What one client awaits from one node, in the order sent, and the replies that have come before their turn.
final class ReplyLane {
    struct Awaited {
        /// The request's place among all of the client's; ``discarded`` if nobody gets the reply.
        var place: Int
        /// Which part of a ``GatheredAnswer`` the reply is; -1 if it is the whole answer.
        var part: Int32
        /// The slot of the request; -1 for none.
        var slot: Int32
        /// Whether the request has lost a link before.
        var isRerun = false
        /// Whether it follows an ASKING.
        var isAsking = false
        /// Whether it sets a database or an option, on which the requests behind it rely.
        var isSetup = false
        /// Whether it asks for the end of a stream, ahead of the next request that has a place.
        var asksStreamEnd = false
        /// Whether it is a read that a replica may answer.
        var isRead = false
        /// Bytes of its reply in ``held``.
        var heldBytes = 0
    }

    static let discarded = -1
    /// A request whose reply nobody gets.
    static var unanswered: Awaited { Awaited(place: discarded, part: -1, slot: -1) }
    /// The slot of a request that only makes sense on the link on which it was sent.
    static let bound = -2

    let node: Int
    /// Requests whose replies are not complete.
    var awaited = FirstInFirstOut<Awaited>()
    private var sentCount: Int = 0
    private var slots: SlotsInFlight = SlotsInFlight()
    /// Requests whose replies are complete, but wait for earlier ones.
    var arrived = FirstInFirstOut<Awaited>()
    var held = ByteBuffer()
    /// Requests to be sent at the end of the call.
    var outgoing = ByteBuffer()
    var outgoingCount = 0

    /// Whether anything but reads is unanswered, and the last place of that.
    var awaitsWrite = false
    private(set) var lastWritePlace = 0
    /// Whether a read is unanswered that may see newer data than the replicas have.
    var awaitsFreshRead = false
    /// Until when reads go elsewhere if they can, in monotonic milliseconds.
    var avoidedUntil = 0
    /// How long the last refusal of a read has counted, in milliseconds.
    private var avoidance = 0
    private static let avoidanceMin = 50

    init(node: Int) { self.node = node }

    /// The place of the next request whose reply somebody gets.
    var nextPlace: Int? { awaited.all.first { $0.place != Self.discarded }?.place }

    /// Notes a request at `place` that may write.
    func noteWrite(_ place: Int) {
        awaitsWrite = true
        if place > lastWritePlace { lastWritePlace = place }
    }

    /// Avoids a node that has refused a read: for a moment, as a replica that has lost its master often finds it again at once, and longer if it
    /// refuses the next one as well.
    func readWasRefused(now: Int, avoidanceMax: Int) {
        // Refusals of reads that were sent together count once.
        guard now >= avoidedUntil else { return }
        avoidance = now < avoidedUntil + avoidanceMax ? min(avoidanceMax, max(Self.avoidanceMin, avoidance * 2)) : Self.avoidanceMin
        avoidedUntil = now + avoidance
    }

    /// Adds a request to be sent.
    func append(_ request: Span<UInt8>, _ awaited: Awaited) {
        request.withUnsafeBytes { outgoing.append($0) }
        expect(awaited)
    }

    /// Adds one request for each of the `parts` of `request`.
    ///
    /// - Parameters:
    ///   - name: where the command's name is, as a bulk string.
    ///   - step: number of arguments that belong to each key, itself included.
    ///   - place: the place of the answer, whose parts the replies are.
    func append(
        _ parts: KeyGroups.Positions, of groups: borrowing KeyGroups, in request: Span<UInt8>, name: Range<Int>, step: Int, place: Int, isRead: Bool
    ) {
        if !isRead { noteWrite(place) }
        var bytesMax = 0
        for index in parts {
            let part = groups.part(index)
            outgoingCount &+= 1
            add(Awaited(place: place, part: Int32(index), slot: Int32(part.slot), isRead: isRead))
            // The head of a part is no longer than that of the whole.
            bytesMax += name.upperBound
            for key in part.keys { bytesMax += groups.bytes(ofKey: key).count }
        }
        let start = outgoing.place(for: bytesMax)
        var writer = RawWriter(start)
        for index in parts {
            let keys = groups.part(index).keys
            writer.writeLengthLine(UInt8(ascii: "*"), keys.reduce(1) { count, _ in count + step })
            writer.write(request.extracting(name))
            for key in keys { writer.write(request.extracting(groups.bytes(ofKey: key))) }
        }
        outgoing.noteWritten(writer.next - start)
    }

    @inline(always) private func expect(_ awaited: Awaited) {
        outgoingCount += 1
        if !awaited.isRead, awaited.place >= 0 { noteWrite(awaited.place) }
        add(awaited)
    }

    /// Awaits the reply to a request that the caller sends.
    @inline(always) func add(_ request: Awaited) {
        sentCount &+= 1
        awaited.append(request)
    }

    /// Returns whether a request of `slot` is in flight that must not be overtaken.
    func awaits(slot: Int) -> Bool { slots.has(slot, isRead: false, in: awaited.all, sentCount: sentCount) }
    func awaitsRead(of slot: Int) -> Bool { slots.has(slot, isRead: true, in: awaited.all, sentCount: sentCount) }
    func awaitsAnything(of slot: Int) -> Bool { awaits(slot: slot) || awaitsRead(of: slot) }

    /// Drops the received part of the next reply.
    func dropPartialReply() {
        guard var next = awaited.first, next.heldBytes > 0 else { return }
        let kept = held.count - next.heldBytes
        let bytes = held.takeAll()
        bytes.withUnsafeBytes { held.append(UnsafeRawBufferPointer(rebasing: $0[..<kept])) }
        next.heldBytes = 0
        awaited.first = next
    }
}
