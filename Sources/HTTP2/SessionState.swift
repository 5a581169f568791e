import Bytes
import CNghttp2
import HTTP1

/// The state that nghttp2's callbacks read and change. It is allocated manually because C keeps its address.
struct SessionState {
    let limits: HTTP2Limits
    var budget: FrameBudget
    /// The request whose fields are being received.
    var assembling: (stream: Int32, head: AssembledHead)?
    /// The stream whose head has begun but not ended; 0 for none.
    var headUnderWay: Int32 = 0
    /// Whether the client has sent its SETTINGS, which must come first.
    var hasClientSettings = false
    var frameBodyBytes = 0
    var streams: [Int32: StreamRecord] = [:]
    var events: [HTTP2Event] = []
    var bodies: [UInt8] = []
    /// Whether the connection is being closed because of an error or the client's behaviour.
    var isCondemned = false
    /// Whether response bytes were sent or a request was received since the last check.
    var hasProgress = false

    init(_ limits: HTTP2Limits) {
        self.limits = limits
        budget = FrameBudget(limits)
    }

    /// Whether a request's fields are larger than any honest client would send.
    var isHeadExcessive: Bool { assembling?.head.listBytes ?? 0 > HTTP2Limits.excessiveHeads * limits.head.headBytesMax }

    mutating func requestEnded(_ stream: Int32) {
        guard let record = streams[stream], !record.hasRequestEnded else { return }
        record.hasRequestEnded = true
        events.append(.bodyEnded(stream: stream))
    }

    /// Adds bytes of a stream's body; returns false if nobody takes them.
    mutating func bodyCame(_ stream: Int32, _ bytes: UnsafeRawBufferPointer) -> Bool {
        guard streams[stream]?.hasRequestEnded == false else { return false }
        bodies.append(contentsOf: bytes)
        events.append(.body(stream: stream, bytes: (bodies.count - bytes.count)..<bodies.count))
        return true
    }

    /// Handles the end of the head that is being received. Returns false if the fields are not a valid request.
    mutating func headEnded(endsStream: Bool) -> Bool {
        guard let (stream, head) = assembling.take(), head.finish(hasBody: !endsStream) else { return false }
        streams[stream] = StreamRecord(hasRequestEnded: endsStream)
        events.append(.opened(stream: stream, head))
        hasProgress = true
        return true
    }

    /// Moves up to `room` bytes of the stream's response to `target`.
    mutating func takeOutput(_ stream: Int32, _ target: UnsafeMutableRawPointer, room: Int) -> OutputTaken {
        guard let record = streams[stream] else { return .cutShort }
        let count = min(room, record.output.count)
        if count > 0 {
            record.output.withUnsafeBytes { if let source = $0.baseAddress { target.copyMemory(from: source, byteCount: count) } }
            record.output.consume(count)
            budget.sentData()
            hasProgress = true
        }
        if record.output.isEmpty {
            if record.isOutputWhole { return .last(count) }
            if count == 0 {
                if record.isCutShort { return .cutShort }
                record.isDeferred = true
                return .nothing
            }
        }
        if record.wantsRoom, record.output.count <= limits.outputBytesMax / 2 {
            record.wantsRoom = false
            events.append(.hasRoom(stream: stream))
        }
        return .some(count)
    }

    enum OutputTaken {
        case some(Int)
        case last(Int)
        case nothing, cutShort
    }
}
