import RESP

/// A client's next whole requests, as far as they may go over a shared link as they are.
struct SharedRun {
    /// The offset after the last one.
    private(set) var end: Int
    private(set) var count = 0
    /// How many of them only read.
    private(set) var reads = 0
    /// The first request, if that is whole and cannot share a link. The run is empty then.
    private(set) var unshareableFirst: Request?

    /// - Parameter isPlanned: whether later stages need the requests in ``SessionRules/run``.
    @inline(__always) init(_ bytes: Span<UInt8>, from start: Int, countMax: Int, isPlanned: Bool, writesWait: Bool, _ rules: SessionRules) {
        end = start
        let limits = rules.limits
        // Nil spares the others the counting of this reference.
        let planned = isPlanned ? rules.run : nil
        planned?.removeAll()
        while end < bytes.count, count < countMax {
            let rest = bytes.extracting(end..<bytes.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: limits) else { return }
            let request = Request(frame, in: rest, rules.kinds)
            if request.kind == .read {
                reads &+= 1
            } else if !request.kind.isShareable(writesWait: writesWait) {
                if count == 0 { unshareableFirst = request }
                return
            }
            planned?.append(request)
            end &+= frame.byteCount
            count &+= 1
        }
    }
}
