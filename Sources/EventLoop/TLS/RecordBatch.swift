import Bytes
import CLibevent
import COpenSSL
import Glibc

/// TLS records that leave in one system call. OpenSSL would make one for each.
///
/// A record's text counts as sent only when all of the record has reached the kernel. That decides whether a request may run again.
final class RecordBatch {
    /// The most text in one record (RFC 8446, section 5.1).
    static let recordBytes: Int = 16 << 10
    private static let recordsMax: Int = 8
    /// The most that a record is longer than its text (RFC 5246, section 6.2.3).
    private static let overheadBytes: Int = 2048 + 5

    private let collected: OpaquePointer
    /// The unsent records: where each ends among all collected bytes, and the length of its text.
    private var records: FirstInFirstOut<(end: Int, textBytes: Int)> = FirstInFirstOut()
    private var sentBytes: Int = 0
    private var held: HeldBytes = HeldBytes()

    /// Encrypts the beginning of `text`. From then on `ssl` writes into the batch. Returns nil if there is no memory.
    init?(_ text: UnsafeRawBufferPointer, _ ssl: OpaquePointer) {
        let recordCount: Int = min(Self.recordsMax, (text.count + Self.recordBytes - 1) / Self.recordBytes)
        let capacity: Int = recordCount * (Self.recordBytes + Self.overheadBytes)
        guard let start = text.baseAddress, let collected = mg_ssl_collect_output(ssl, capacity) else { return nil }
        self.collected = collected
        held.change(to: capacity)
        var offset: Int = 0
        while records.count < recordCount, offset < text.count {
            let count: Int = Int(SSL_write(ssl, start + offset, Int32(min(text.count - offset, Self.recordBytes))))
            // The next write without a batch meets the same obstacle, and reports it.
            guard count > 0 else { return }
            offset += count
            records.append((BIO_ctrl_pending(collected), count))
        }
    }

    deinit { BIO_free(collected) }

    var isEmpty: Bool { BIO_ctrl_pending(collected) == 0 }

    /// Sends as much as the kernel takes. The count of the result is that of the text in the records that are complete by this.
    func send(to fd: Int32) -> TLSConnection.Outcome {
        var start: UnsafeMutablePointer<CChar>?
        let count: Int = Int(BIO_nread0(collected, &start))
        guard count > 0, let first = start else { return .done(0) }
        let sent: Int = mg_send(fd, first, count)
        guard sent >= 0 else { return errno == EAGAIN || errno == EINTR ? .wantsWrite : .failed(IOError("TLS write", errno)) }
        BIO_nread(collected, &start, Int32(sent))
        sentBytes += sent
        var textBytes: Int = 0
        while let record = records.first, record.end <= sentBytes {
            textBytes += record.textBytes
            records.dropFirst()
        }
        return .done(textBytes)
    }
}
