import Bytes
import HTTP1
import HTTP2

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzHTTP2(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    if let input = FuzzInput(start, count) { HTTP2Fuzz(input).run() }
    return 0
}

/// Reads the frames of an HTTP/2 connection, whole and split anywhere, and checks the requests that they carry.
private struct HTTP2Fuzz {
    private let bytes: [UInt8]
    private let ends: [Int]
    private let choice: UInt8
    private let limits: HTTP2Limits

    private static let responses = [
        ":status: 200\r\nServer: Mastergate\r\nContent-Length: 5\r\n\r\nhello", ":status: 100\r\n\r\n:status: 204\r\nContent-Length: 3\r\n\r\n",
        ":status: 200\r\n\r\nhello, and more than the buffer takes", ":status: 401\r\n\r\nno",
    ]

    init(_ input: FuzzInput) {
        choice = input.choice
        let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8) + [0, 0, 0, 4, 0, 0, 0, 0, 0]
        // Half of the inputs are frames; the others are the contents of frames.
        bytes = preface + (choice & 1 == 0 ? input.bytes : Self.frames(input.bytes))
        ends = input.ends.map { $0 + preface.count }.filter { [count = bytes.count] in $0 < count } + [bytes.count]
        var limits = HTTP2Limits()
        if choice & 2 == 2 {
            limits.head.headBytesMax = 200
            limits.streamsMax = 2
            limits.streamWindowBytes = 64
            limits.outputBytesMax = 16
            limits.idleFramesMax = 20
        }
        self.limits = limits
    }

    /// Builds requests whose fields and bodies are pieces of `bytes`: FF ends a request, FE a field and FD its name; FC begins
    /// the body.
    private static func frames(_ bytes: [UInt8]) -> [UInt8] {
        var (output, stream): ([UInt8], UInt32) = ([], 1)
        for request in bytes.split(separator: 0xFF) {
            let parts = request.split(separator: 0xFC, maxSplits: 1, omittingEmptySubsequences: false)
            var block: [UInt8] = []
            for field in (parts.first ?? []).split(separator: 0xFE) {
                let pair = field.split(separator: 0xFD, maxSplits: 1, omittingEmptySubsequences: false)
                block += [0] + string(pair.first ?? []) + string(pair.count > 1 ? pair[1] : [])
            }
            output += frame(1, parts.count > 1 ? 4 : 5, stream, block)
            if parts.count > 1 { output += frame(0, 1, stream, Array(parts[1])) }
            stream += 2
        }
        return output
    }

    private static func string(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        guard bytes.count >= 127 else { return [UInt8(bytes.count)] + bytes }
        let rest = bytes.count - 127
        return (rest < 128 ? [127, UInt8(rest)] : [127, UInt8(rest & 127 | 128), UInt8(rest >> 7)]) + bytes
    }

    private static func frame(_ kind: UInt8, _ flags: UInt8, _ stream: UInt32, _ payload: [UInt8]) -> [UInt8] {
        let count = payload.count
        return [UInt8(count >> 16), UInt8(count >> 8 & 255), UInt8(count & 255), kind, flags]
            + (0..<4).map { UInt8(truncatingIfNeeded: stream >> (24 - 8 * $0)) } + payload
    }

    func run() {
        let whole = read(arrivals: [bytes.count], responds: false)
        let pieces = read(arrivals: ends, responds: false)
        demand(whole == pieces, "in pieces \(pieces), whole \(whole)")
        _ = read(arrivals: ends, responds: true)
    }

    /// Returns the fields and body of each complete request, by stream.
    ///
    /// - Parameter responds: whether each request gets a response, which the client then receives.
    private func read(arrivals: [Int], responds: Bool) -> [Int32: [UInt8]] {
        guard let session = HTTP2Session(limits) else { return [:] }
        var requests: [Int32: (head: AssembledHead, body: [UInt8], isComplete: Bool)] = [:]
        var waiting: [Int32: [UInt8]] = [:]
        var closed: Set<Int32> = []
        var start = 0
        for end in arrivals {
            bytes[start..<end].withUnsafeBytes { session.receive($0, now: 0) }
            start = end
            let (events, bodies) = session.takeEvents()
            for event in events {
                switch event {
                case .opened(let stream, let head):
                    demand(requests[stream] == nil, "stream \(stream) opens twice")
                    check(head)
                    requests[stream] = (head, [], !head.head.isBodyOpen)
                    waiting[stream] = Array(Self.responses[Int(choice >> 2 & 3)].utf8)
                case .body(let stream, let range):
                    demand(requests[stream] != nil && !closed.contains(stream), "stream \(stream) has bytes and is not open")
                    requests[stream]?.body += bodies[range]
                    if responds { session.consumed(range.count, of: stream) }
                case .bodyEnded(let stream):
                    let count = requests[stream]?.body.count
                    demand(requests[stream]?.head.head.contentLength ?? count == count, "stream \(stream) has another length than declared")
                    requests[stream]?.isComplete = true
                case .closed(let stream): closed.insert(stream)
                case .hasRoom: break
                }
            }
            guard responds else { continue }
            respond(session, &waiting)
        }
        demand(session.streamCount <= limits.streamsMax || !responds, "\(session.streamCount) streams are open")
        return requests.compactMapValues { $0.isComplete ? $0.head.bytes + $0.body : nil }
    }

    private func respond(_ session: HTTP2Session, _ waiting: inout [Int32: [UInt8]]) {
        for (stream, response) in waiting {
            let taken = response.withUnsafeBytes { session.respond($0, isLast: choice & 32 == 32, on: stream) }
            demand(taken <= response.count, "\(taken) of \(response.count) bytes are taken")
            demand(session.waitingBytes(on: stream) <= limits.outputBytesMax, "\(session.waitingBytes(on: stream)) bytes wait")
            waiting[stream] = taken == response.count ? nil : Array(response[taken...])
            if taken == response.count, choice & 16 == 16 { session.responseEnded(on: stream, isWhole: choice & 64 == 64) }
        }
        var output = 0
        while let bytes = session.nextOutput() { output += bytes.count }
        demand(output < 1 << 20, "\(output) bytes go out for \(bytes.count)")
    }

    /// Checks that a head which is not refused stays within its limit, and that no field can pass for two.
    private func check(_ request: AssembledHead) {
        guard request.problem == nil else { return }
        let (bytes, head) = (request.bytes, request.head)
        demand(bytes.count <= limits.head.headBytesMax, "a head of \(bytes.count) bytes")
        demand(!head.target.isEmpty && bytes[head.target].allSatisfy { (0x21...0x7E).contains($0) }, "the target of \(bytes)")
        demand(!head.isChunked && head.upgrade == nil, "fields about the connection in \(bytes)")
        demand(!bytes.contains(ASCII.carriageReturn) && !bytes[..<head.fieldLines.lowerBound].contains(ASCII.lineFeed), "a line end in \(bytes)")
    }
}
