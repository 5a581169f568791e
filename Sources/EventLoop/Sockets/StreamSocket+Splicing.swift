/// Where the next bytes of a socket may go unread.
public struct SpliceTarget {
    let socket: StreamSocket
    let byteCount: Int

    /// Returns nil without a socket, or without bytes.
    public init?(_ socket: @autoclosure () -> StreamSocket?, byteCount: Int) {
        guard byteCount > 0, let socket = socket() else { return nil }
        (self.socket, self.byteCount) = (socket, byteCount)
    }
}

/// Input that goes to another socket without being read (``SplicePipe``).
extension StreamSocket {
    /// Large strings often follow each other. So after one, two reads take only this much: its end, and the beginning of the next one.
    private static let shortReadBytes = 16 << 10
    private static let shortReadCount: UInt8 = 2

    /// Moves input to the delegate's target. Returns false if it must be read instead.
    ///
    /// The delegate is asked each time, so nothing is remembered that could lead to a former target.
    @inline(__always) func spliceInput() -> Bool {
        guard phase == .open, let target = delegate?.spliceTarget(of: self) else { return false }
        return splice(to: target)
    }

    private func splice(to target: SpliceTarget) -> Bool {
        let (other, bytesMin) = (target.socket, loop.splicePipe.bytesMin)
        // A string that is being spliced is so up to its end.
        let isWorthIt = target.byteCount >= bytesMin || extras?.shortReadsLeft == Self.shortReadCount
        guard bytesMin > 0, isWorthIt, extras?.isIndirect != true, other.sendsAtOnce else { return false }
        switch loop.splicePipe.move(target.byteCount, from: fd, to: other.fd, spillingInto: loop.receiveBuffer) {
        case .nothing: return false
        case .failed(let error): fail(.failed(error))
        case .torn:
            other.abort()
            fail(.failed(IOError("splice", detail: "bytes were lost")))
        case .moved(let count, let spilled):
            madeExtras.shortReadsLeft = Self.shortReadCount
            if count > 0 { delegate?.stream(self, spliced: count) }
            if spilled > 0, phase == .open { delegate?.stream(self, received: UnsafeRawBufferPointer(rebasing: loop.receiveBuffer[..<spilled])) }
        }
        return true
    }

    @inline(__always) func bufferForRead() -> UnsafeMutableRawBufferPointer {
        guard let extras, extras.shortReadsLeft > 0 else { return loop.receiveBuffer }
        extras.shortReadsLeft -= 1
        return UnsafeMutableRawBufferPointer(rebasing: loop.receiveBuffer[..<Self.shortReadBytes])
    }
}
