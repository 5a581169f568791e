import COpenSSL
import Glibc

/// A TLS connection on a non-blocking descriptor that the caller owns.
final class TLSConnection {
    enum Outcome {
        case done(Int)
        case ended, wantsRead, wantsWrite
        case failed(IOError)
    }

    private let ssl: OpaquePointer
    /// Address of the client, on the server side.
    var client: SocketAddress?
    /// Nil unless the beginning of the unsent text is encrypted already.
    private var batch: RecordBatch?
    /// The end or the failure that a read has met behind the bytes that it has returned.
    private var nextRead: Outcome?

    init(_ ssl: OpaquePointer) { self.ssl = ssl }

    deinit { SSL_free(ssl) }

    /// Whether OpenSSL holds buffered bytes, which the kernel no longer reports as readable.
    var hasPending: Bool { SSL_has_pending(ssl) == 1 || nextRead != nil }

    /// Whether the handshake selected HTTP/2.
    var hasAgreedOnHTTP2: Bool { mg_ssl_speaks_h2(ssl) == 1 }

    /// The server's name as the client gave it (RFC 6066, section 3); nil if it gave none.
    var serverName: String? { SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name).map { String(cString: $0) } }

    var peerCertificateTerm: (start: Int, end: Int)? {
        var (start, end): (CLongLong, CLongLong) = (0, 0)
        guard mg_ssl_peer_term(ssl, &start, &end) == 1 else { return nil }
        let now = MonotonicClock.wallMilliseconds() / 1000
        return (now + Int(start), now + Int(end))
    }

    func handshake() -> Outcome {
        ERR_clear_error()
        return outcome(SSL_do_handshake(ssl), "TLS handshake")
    }

    /// Reads one record at most.
    func read(into buffer: UnsafeMutableRawBufferPointer) -> Outcome {
        ERR_clear_error()
        return outcome(SSL_read(ssl, buffer.baseAddress, Int32(clamping: buffer.count)), "TLS read")
    }

    /// Writes one record at most.
    func write(_ bytes: UnsafeRawBufferPointer) -> Outcome {
        ERR_clear_error()
        return outcome(SSL_write(ssl, bytes.baseAddress, Int32(clamping: bytes.count)), "TLS write")
    }

    /// Reads on behind a full record, as within a large value. The descriptor must not block.
    func readRecords(into buffer: UnsafeMutableRawBufferPointer) -> Outcome {
        if let met = nextRead.take() { return met }
        var total: Int = 0
        while true {
            let result: Outcome = read(into: UnsafeMutableRawBufferPointer(rebasing: buffer[total...]))
            switch result {
            case .done(let count):
                total += count
                let mayHaveMore: Bool = count == RecordBatch.recordBytes || total > RecordBatch.recordBytes && hasPending
                guard mayHaveMore, total < buffer.count else { return .done(total) }
            case _ where total == 0: return result
            case .wantsRead: return .done(total)
            case .wantsWrite, .ended, .failed:
                nextRead = result
                return .done(total)
            }
        }
    }

    /// Writes several records at once. `bytes` must begin with those of the last call that it has not reported as done.
    func writeRecords(_ bytes: UnsafeRawBufferPointer) -> Outcome {
        if batch == nil, bytes.count > RecordBatch.recordBytes {
            ERR_clear_error()
            batch = RecordBatch(bytes, ssl)
            endBatchIfEmpty()
        }
        guard let batch else { return write(bytes) }
        defer { endBatchIfEmpty() }
        return batch.send(to: SSL_get_rfd(ssl))
    }

    private func endBatchIfEmpty() {
        guard batch?.isEmpty == true else { return }
        mg_ssl_end_collecting(ssl)
        batch = nil
    }

    /// Sends a closure alert, if the kernel takes it at once (RFC 8446, section 6.1), so the peer knows that nothing was cut off.
    func endWriting() {
        ERR_clear_error()
        SSL_shutdown(ssl)
        ERR_clear_error()
    }

    private func outcome(_ result: Int32, _ operation: String) -> Outcome {
        if result > 0 { return .done(Int(result)) }
        let code = errno
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ: return .wantsRead
        case SSL_ERROR_WANT_WRITE: return .wantsWrite
        case SSL_ERROR_ZERO_RETURN: return .ended
        case SSL_ERROR_SYSCALL where code != 0: return .failed(IOError(operation, code))
        case SSL_ERROR_SYSCALL: return .ended
        default: return .failed(TLSConnection.error(operation, ssl))
        }
    }

    /// Returns the first error in OpenSSL's queue as text; for a rejected certificate, with the reason.
    static func error(_ operation: String, _ ssl: OpaquePointer? = nil) -> IOError {
        var detail = "failed"
        let code = ERR_get_error()
        if code != 0, let reason = mg_ssl_reason(code) { detail = String(cString: reason) }
        if let ssl {
            let verified = SSL_get_verify_result(ssl)
            if verified != 0, let reason = X509_verify_cert_error_string(verified) {
                detail += ": " + String(cString: reason)
            }
        }
        ERR_clear_error()
        return IOError(
            operation, detail: detail, tlsFault: fault(ERR_GET_REASON(code), verdict: Int32(clamping: ssl.map(SSL_get_verify_result) ?? 0)))
    }

    private static func fault(_ reason: Int32, verdict: Int32) -> IOError.TLSFault? {
        switch reason {
        case SSL_R_CERTIFICATE_VERIFY_FAILED where verdict == X509_V_ERR_CERT_HAS_EXPIRED: .expiredCertificate
        case SSL_R_CERTIFICATE_VERIFY_FAILED where verdict == X509_V_ERR_HOSTNAME_MISMATCH || verdict == X509_V_ERR_IP_ADDRESS_MISMATCH:
            .misnamedCertificate
        case SSL_R_CERTIFICATE_VERIFY_FAILED: .untrustedCertificate
        case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED: .certificateRequired
        case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE...SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN, SSL_R_TLSV1_ALERT_UNKNOWN_CA: .certificateRejected
        case SSL_R_WRONG_VERSION_NUMBER, SSL_R_PACKET_LENGTH_TOO_LONG, SSL_R_UNEXPECTED_MESSAGE: .plainText
        case SSL_R_UNEXPECTED_EOF_WHILE_READING: .cutShort
        default: nil
        }
    }
}
