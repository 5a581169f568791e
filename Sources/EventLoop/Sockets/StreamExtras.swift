/// State that only some sockets need: those that are connecting, closing, waiting to write, using TLS or using a carrier. All
/// others pay one word for it.
final class StreamExtras {
    static let usualWatermarkBytes = 64 << 10

    var watermarkBytes = usualWatermarkBytes
    var isDrainReportDue = false
    var isWritingHeld = false
    var isLingering = false
    /// Whether nothing was sent since ``StreamSocket/watchDelivery()``.
    var awaitsOutput = false
    /// How often lingering may be prolonged; 0 if it ends after a number of bytes too.
    var lingerRoundsLeft: UInt8 = 0
    /// How many of the next reads take only a little, because input was spliced.
    var shortReadsLeft: UInt8 = 0
    var tls: TLSConnection?
    var writeEvent: SocketEvent?
    var deadline: LoopTimer?
    var statedPeer: StatedPeer?
    var lingeredBytes = 0
    /// The bytes that the peer lacked at the last look, in the output buffer and in the kernel.
    var undelivered: (buffered: Int32, queued: Int32) = (0, 0)
    /// Takes the bytes instead of a descriptor.
    var carrier: (any StreamCarrier)?
    /// Whether the carrier took less than it was offered.
    var isCarrierFull = false

    /// Whether bytes must pass the output buffer, because they are changed, carried or watched.
    var isIndirect: Bool { tls != nil || carrier != nil || awaitsOutput }
}

extension StreamSocket {
    /// Once more than this many bytes were unsent, ``StreamSocketDelegate/streamDrained(_:)`` reports that all are sent. 64 KB at first.
    public var watermarkBytes: Int {
        get { extras?.watermarkBytes ?? StreamExtras.usualWatermarkBytes }
        set { if newValue != watermarkBytes { madeExtras.watermarkBytes = newValue } }
    }

    /// Whether sending is suspended until ``resumeWriting()``.
    public var isWritingHeld: Bool { extras?.isWritingHeld ?? false }

    /// Waits until the socket is writable. Most sockets never have to, so the event is created on demand.
    func watchWritable() {
        let extras = madeExtras
        if extras.carrier != nil {
            extras.isCarrierFull = true
            return
        }
        if extras.writeEvent == nil { extras.writeEvent = SocketEvent(fd: fd, reading: false, handler: self) }
        extras.writeEvent?.add()
    }

    func unwatchWritable() {
        guard let extras else { return }
        extras.writeEvent?.remove()
        extras.isCarrierFull = false
    }

    func watchReadable() {
        if readEvent == nil { readEvent = SocketEvent(fd: fd, reading: true, handler: self) }
        readEvent?.add()
    }

    var isWaitingWritable: Bool { extras.map { $0.writeEvent?.isAdded == true || $0.isCarrierFull } ?? false }

    var madeExtras: StreamExtras {
        if let extras { return extras }
        let made = StreamExtras()
        extras = made
        return made
    }

    var tls: TLSConnection? {
        get { extras?.tls }
        set { if newValue != nil || extras != nil { madeExtras.tls = newValue } }
    }

    /// Timer of the connect, of a finish without progress, or of lingering.
    var deadline: LoopTimer? {
        get { extras?.deadline }
        set { if newValue != nil || extras != nil { madeExtras.deadline = newValue } }
    }

    /// The client that the peer says it speaks for.
    var statedPeer: StatedPeer? {
        get { extras?.statedPeer }
        set { if newValue != nil || extras != nil { madeExtras.statedPeer = newValue } }
    }

    var lingeredBytes: Int {
        get { extras?.lingeredBytes ?? 0 }
        set { madeExtras.lingeredBytes = newValue }
    }
}
