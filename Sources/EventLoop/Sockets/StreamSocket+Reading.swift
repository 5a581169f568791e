import CLibevent
import Glibc

/// The system calls that read.
extension StreamSocket {
    @inline(never) func readAndDeliver() {
        if spliceInput() { return }
        repeat {
            guard let count = readOnce() else { return }
            guard count > 0 else { return reachedEnd() }
            guard phase == .open else { continue }
            delegate?.stream(self, received: UnsafeRawBufferPointer(rebasing: loop.receiveBuffer[..<count]))
        } while phase != .closed && isReadingWanted && tls?.hasPending == true
        // TLS may have needed this read before it could continue writing.
        if tls != nil, phase != .closed, unsentBytes > 0 { writeOutput(on: loop) }
        withLoop { $0.checkHeldMemory() }
    }

    func discard() {
        guard let count = readOnce() else { return }
        lingeredBytes += count
        if count == 0 || lingeredBytes > Self.lingerBytesMax && extras?.lingerRoundsLeft == 0 { close() }
    }

    /// Reads into the loop's buffer. Returns the number of bytes, 0 at the end of the stream, and nil if nothing is available.
    @inline(__always) func readOnce() -> Int? {
        let buffer = bufferForRead()
        if let tls {
            switch tls.readRecords(into: buffer) {
            case .done(let count): return count
            case .ended: return 0
            case .wantsRead: return nil
            case .wantsWrite:
                watchWritable()
                return nil
            case .failed(let error):
                fail(.failed(error))
                return nil
            }
        }
        let count = mg_receive(fd, buffer.baseAddress, buffer.count)
        if count >= 0 { return count }
        readFailed(errno)
        return nil
    }

    func readFailed(_ code: Int32) { if code != EAGAIN, code != EINTR { fail(.failed(IOError("recv", code))) } }
}
