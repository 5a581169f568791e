import Bytes
import CNghttp2

/// The server side of one HTTP/2 connection (RFC 9113), independent of any socket: bytes from the client go in, bytes for the
/// client come out.
///
///     bytes ──receive──▶ events: a stream opens with the head of a request, bytes of its body, it is closed
///     fields and body of its response ──respond──▶ accepted as far as there is room ──nextOutput──▶ bytes for the client
///
/// A client that causes useless work receives ENHANCE_YOUR_CALM and is ignored from then on.
public final class HTTP2Session {
    private let session: OpaquePointer
    private let state: UnsafeMutablePointer<SessionState>
    private var fields: [nghttp2_nv] = []

    /// Nil if there is not enough memory.
    public init?(_ limits: HTTP2Limits) {
        state = .allocate(capacity: 1)
        state.initialize(to: SessionState(limits))
        guard let session = SessionCallbacks.makeSession(state) else {
            state.deinitialize(count: 1)
            state.deallocate()
            return nil
        }
        self.session = session
        mg_h2_announce(
            session, UInt32(clamping: limits.streamsMax), UInt32(clamping: limits.streamWindowBytes), UInt32(clamping: limits.announcedHeadBytes))
        nghttp2_session_set_local_window_size(session, 0, 0, Int32(clamping: limits.connectionWindowBytes))
    }

    deinit {
        nghttp2_session_del(session)
        state.deinitialize(count: 1)
        state.deallocate()
    }

    // MARK: Input

    /// Processes bytes from the client. The results are in ``takeEvents()``.
    ///
    /// - Parameter now: time in milliseconds of any clock.
    public func receive(_ bytes: UnsafeRawBufferPointer, now: Int) {
        guard let start = bytes.baseAddress, !isOver else { return }
        state.pointee.budget.timeIs(now)
        let used = nghttp2_session_mem_recv(session, start.assumingMemoryBound(to: UInt8.self), bytes.count)
        // If the client may be told why, nghttp2 has already queued a GOAWAY.
        if used < 0 { condemn(used == Int(NGHTTP2_ERR_FLOODED.rawValue) ? NGHTTP2_ENHANCE_YOUR_CALM : NGHTTP2_PROTOCOL_ERROR) }
    }

    /// Returns the events since the last call, and the bytes of bodies that they refer to.
    public func takeEvents() -> (events: [HTTP2Event], bodies: [UInt8]) {
        (exchange(&state.pointee.events, with: []), exchange(&state.pointee.bodies, with: []))
    }

    /// Reports that `count` bytes of a request are processed, so that the client may send as many more.
    public func consumed(_ count: Int, of stream: Int32) {
        if count > 0 { nghttp2_session_consume(session, stream, count) }
    }

    // MARK: Output

    /// Returns bytes to send to the client; nil if there are none at present. They are valid until the next call to the session.
    public func nextOutput() -> UnsafeRawBufferPointer? {
        var start: UnsafePointer<UInt8>?
        let count = nghttp2_session_mem_send(session, &start)
        // There is not enough memory to continue.
        if count < 0 { state.pointee.isCondemned = true }
        guard count > 0, let start else { return nil }
        return UnsafeRawBufferPointer(start: start, count: count)
    }

    /// Accepts bytes of the response on `stream`: its fields, each on a line and `:status` first, then an empty line and the body. All fields
    /// must come in one call.
    ///
    /// - Parameter isLast: whether the response is complete with these bytes.
    /// - Returns: the number of bytes accepted. Offer the others again after ``HTTP2Event/hasRoom(stream:)``.
    public func respond(_ bytes: UnsafeRawBufferPointer, isLast: Bool, on stream: Int32) -> Int {
        guard let record = state.pointee.streams[stream] else { return bytes.count }
        var start = 0
        while !record.hasHead, start < bytes.count {
            guard submitHead(bytes, from: &start, isLast: isLast, stream, record) else {
                reset(stream, .internalError)
                return bytes.count
            }
        }
        let end = min(bytes.count, start + state.pointee.limits.outputBytesMax - record.output.count)
        record.output.append(UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
        if end < bytes.count { record.wantsRoom = true } else if isLast { record.isOutputWhole = true }
        resume(stream, record)
        return end
    }

    /// Reports that no more of the response on `stream` follows. If it is incomplete, the client is told so.
    public func responseEnded(on stream: Int32, isWhole: Bool) {
        guard let record = state.pointee.streams[stream], !record.isOutputWhole else { return }
        guard record.hasHead else { return reset(stream, .internalError) }
        (record.isOutputWhole, record.isCutShort) = (isWhole, !isWhole)
        resume(stream, record)
    }

    private func resume(_ stream: Int32, _ record: StreamRecord) {
        guard record.isDeferred, !record.output.isEmpty || record.isOutputWhole || record.isCutShort else { return }
        record.isDeferred = false
        nghttp2_session_resume_data(session, stream)
    }

    /// Submits the fields from `start` on, and moves it past them. nghttp2 copies them, with their names in lower case. Returns false if they
    /// cannot be sent.
    private func submitHead(_ bytes: UnsafeRawBufferPointer, from start: inout Int, isLast: Bool, _ stream: Int32, _ record: StreamRecord) -> Bool {
        let text = bytes.bindMemory(to: UInt8.self)
        let isInterim = text.span.extracting(start..<text.count).begins(with: ":status: 1")
        fields.removeAll(keepingCapacity: true)
        while let base = text.baseAddress, let feed = ByteSearch.firstIndex(of: ASCII.lineFeed, in: text.span, from: start) {
            let line = exchange(&start, with: feed + 1)..<feed
            guard line.count > 1, let colon = ByteSearch.firstIndex(of: UInt8(ascii: ":"), in: text.span, from: line.lowerBound + 1), colon < feed
            else {
                if isInterim {
                    return nghttp2_submit_headers(session, UInt8(NGHTTP2_FLAG_NONE.rawValue), stream, nil, fields, fields.count, nil) == 0
                }
                record.hasHead = true
                return mg_h2_respond(session, stream, fields, fields.count, isLast && start == text.count ? nil : SessionCallbacks.readOutput) == 0
            }
            let value = text[(colon + 1)..<(feed - 1)].drop { $0 == ASCII.space }
            fields.append(mg_h2_field(base + line.lowerBound, colon - line.lowerBound, base + value.startIndex, value.count))
        }
        return false
    }

    // MARK: Closing

    /// Why a stream is reset.
    public enum ResetReason: Sendable {
        case internalError, cancelled
        /// The request was not processed and may be sent again elsewhere (RFC 9113, section 8.7).
        case refused

        fileprivate var code: UInt32 {
            switch self {
            case .internalError: NGHTTP2_INTERNAL_ERROR.rawValue
            case .cancelled: NGHTTP2_CANCEL.rawValue
            case .refused: NGHTTP2_REFUSED_STREAM.rawValue
            }
        }
    }

    public func reset(_ stream: Int32, _ reason: ResetReason) {
        guard state.pointee.streams.removeValue(forKey: stream) != nil else { return }
        nghttp2_submit_rst_stream(session, UInt8(NGHTTP2_FLAG_NONE.rawValue), stream, reason.code)
    }

    /// Asks the client to open no more streams, without naming the last one that will be served yet (RFC 9113, section 6.8).
    public func announceEnd() { nghttp2_submit_shutdown_notice(session) }

    /// Tells the client that no streams after the existing ones will be served. Those are served to their end.
    public func refuseNewStreams() {
        nghttp2_submit_goaway(
            session, UInt8(NGHTTP2_FLAG_NONE.rawValue), nghttp2_session_get_last_proc_stream_id(session), NGHTTP2_NO_ERROR.rawValue, nil, 0)
    }

    /// Closes the connection: nothing more is read from the client, and it is told the reason.
    public func end() { condemn(NGHTTP2_NO_ERROR) }

    private func condemn(_ code: nghttp2_error_code) {
        guard !isOver else { return }
        state.pointee.isCondemned = true
        nghttp2_session_terminate_session(session, code.rawValue)
    }

    /// Whether input from the client is ignored.
    public var isOver: Bool { state.pointee.isCondemned || nghttp2_session_want_read(session) == 0 }
    /// Whether the connection was closed on our initiative or because of the client's behaviour.
    public var isCondemned: Bool { state.pointee.isCondemned }

    // MARK: State

    public var streamCount: Int { state.pointee.streams.count }
    /// The stream whose request head is incomplete; 0 while the start of the connection is still incomplete, nil if there is
    /// none.
    public var headUnderWay: Int32? {
        if !state.pointee.hasClientSettings { return 0 }
        return state.pointee.headUnderWay == 0 ? nil : state.pointee.headUnderWay
    }
    /// Memory in bytes for responses that wait for the client to open a window.
    public var waitingBytes: Int { state.pointee.streams.values.reduce(0) { $0 + $1.output.capacity } }
    /// Returns the number of bytes of one stream's response that wait for the client to open a window.
    public func waitingBytes(on stream: Int32) -> Int { state.pointee.streams[stream]?.output.count ?? 0 }

    /// Returns whether a request was received or response bytes were sent since the last call.
    public func takeProgress() -> Bool { exchange(&state.pointee.hasProgress, with: false) }
}
